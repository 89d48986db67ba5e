"""The scenarios of ../../README.md."""
import json
import sys
import time
from unittest import TestCase
from kurrentdbclient import KurrentDBClient, exceptions, StreamState
from kurrentdbclient.events import NewEvent, NewEvents, NewRecord, StreamStateCheck

url, name, follower = sys.argv[1:]
client = KurrentDBClient(uri=url)
stream, other = f"{name}-1", f"{name}_other"
raises = TestCase().assertRaises


def event():
    return NewEvent(type="Counted", data=b"{}")


def until(condition):
    while True:
        try:
            if condition():
                return
        except Exception as error:
            print(repr(error), file=sys.stderr)
        time.sleep(0.2)


first = [event(), event()]
for _ in range(2):
    client.append_to_stream(stream, current_version=StreamState.NO_STREAM, events=first)
with raises(exceptions.WrongCurrentVersionError):
    client.append_to_stream(stream, current_version=0, events=event())
assert [e.id for e in client.get_stream(stream)] == [e.id for e in first]
assert [e.id for e in client.get_stream(f"$ce-{name}", resolve_links=True)] == [e.id for e in first]
client.append_to_stream(other, current_version=StreamState.ANY, events=[event(), event()])
client.set_stream_metadata(other, metadata={"$maxCount": 1})
assert len(client.get_stream(other)) == 1
client.delete_stream(other, current_version=1)
with raises(exceptions.NotFoundError):
    client.get_stream(other)
client.tombstone_stream(other, current_version=StreamState.ANY)
with raises(exceptions.StreamIsDeletedError):
    client.get_stream(other)
print("streams")

with client.subscribe_to_stream(stream, stream_position=1) as live:
    client.append_to_stream(stream, current_version=1, events=event())
    assert next(live).stream_position == 2
with client.subscribe_to_all(filter_include=[stream], filter_by_stream_name=True) as filtered:
    assert next(filtered).id == first[0].id
print("subscriptions")

client.create_subscription_to_stream("g", stream, stream_position=2)
client.update_subscription_to_stream("g", stream, max_retry_count=3)
with client.read_subscription_to_stream("g", stream) as consumer:
    consumer.nack(next(consumer), action="park")
    until(lambda: client.get_subscription_info("g", stream).parked_message_count == 1)
    client.replay_parked_events("g", stream)
    again = next(consumer)
    assert again.stream_position == 2
    consumer.ack(again)
assert [info.max_retry_count for info in client.list_subscriptions_to_stream(stream)] == [3]
client.delete_subscription("g", stream)
print("groups")

own = [e for e in client.read_all(backwards=True, limit=1000) if e.stream_name == stream]
assert [e.stream_position for e in own] == [2, 1, 0]
client.create_subscription_to_all(
    name, commit_position=own[1].commit_position, filter_include=[stream], filter_by_stream_name=True
)
with client.read_subscription_to_all(name) as consumer:
    assert next(consumer).id == first[1].id
print("all")


def redirected(call):
    """Given one address, this SDK moves to the leader only if the scheme asks for discovery."""
    try:
        return call(KurrentDBClient(uri=follower))
    except exceptions.NodeIsNotLeaderError:
        return call(KurrentDBClient(uri=follower.replace("://", "+discover://")))


assert name in [info.group_name for info in redirected(lambda to: to.list_subscriptions())]
redirected(lambda to: to.append_to_stream(name + "_redirected", current_version=StreamState.NO_STREAM, events=first))
print("redirection")

script = "fromStream('" + stream + "').when({ $init: () => ({ n: 0 }), $any(s) { s.n++ } }).outputState()"
client.create_projection(name=name, query=script)
with raises(exceptions.AlreadyExistsError):
    client.create_projection(name=name, query=script)
client.update_projection(name, query=script, emit_enabled=True)
client.reset_projection(name)
until(lambda: client.get_projection_state(name).value == {"n": 3})
results = client.get_stream(f"$projections-{name}-result")
assert [json.loads(result.data)["n"] for result in results] == [1, 2, 3]
assert json.loads(results[0].metadata)["$causedBy"] == str(first[0].id)
assert name in [one.name for one in redirected(lambda to: to.list_all_projection_statistics())]
with raises(exceptions.OperationFailedError):
    client.delete_projection(name)
client.disable_projection(name)
assert client.get_projection_statistics(name).status == "Stopped"
client.delete_projection(name)
with raises(exceptions.NotFoundError):
    client.get_projection_state(name + "_none")
print("projections")

assert [member.state for member in client.read_gossip()].count("NODE_STATE_LEADER") == 1
print("gossip")

client.multi_append_to_stream([NewEvents(name + end, [event()], StreamState.NO_STREAM) for end in "ab"])
assert len(client.get_stream(name + "b")) == 1
print("session")
client.append_records([NewRecord(name + end, "Counted", b"{}") for end in "bab"], StreamStateCheck(stream, 2))
assert len(client.get_stream(name + "b")) == 3
print("records")

print("waiting", flush=True)
sys.stdin.readline()
last = [event()]
until(lambda: client.append_to_stream(stream, current_version=2, events=last))
until(lambda: len(client.get_stream(stream)) == 4)
