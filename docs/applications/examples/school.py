# Enrols a student on a condition, and consumes from a consumer group, through failovers.
# ../python-and-go.md says how to generate the client and run this program.
import collections, queue, sys, time, uuid

import grpc
from grpc_status import rpc_status
from graveyar.v1 import consumer_groups_pb2 as groups, errors_pb2 as errors, event_store_pb2 as store
from graveyar.v1.consumer_groups_pb2_grpc import ConsumerGroupsStub
from graveyar.v1.event_store_pb2_grpc import EventStoreStub

members = collections.deque(grpc.insecure_channel(address) for address in sys.argv[1:])


def error_info(error):
    info = errors.ErrorInfo()
    status = rpc_status.from_call(error)
    for detail in status.details if status else []:
        detail.Unpack(info)
    return info


def retry(call):
    while True:
        try:
            return call(members[0])
        except grpc.RpcError as error:
            is_gone = error.code() in (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.DEADLINE_EXCEEDED)
            if not is_gone and not error_info(error).retryable:
                raise
            print("trying the next member:", error.details(), file=sys.stderr)
            members.rotate(-1)
            time.sleep(0.2)


def enrol(student, course):
    query = store.Query(items=[store.QueryItem(types=["enrolled"], tags=[course])])
    read = store.ReadAllRequest(filter=store.Filter(query=query), report_position=True)
    event = store.Event(id=str(uuid.uuid4()), type="enrolled", tags=[course])
    while True:
        answers = retry(lambda member: list(EventStoreStub(member).ReadAll(read, timeout=10)))
        if sum(len(answer.events) for answer in answers) >= 30:
            sys.exit("the course is full")
        after = answers[-1].examined_position if answers[-1].HasField("examined_position") else None
        request = store.AppendTransactionRequest(
            appends=[store.AppendEventRequest(stream_id=student, events=[event])],
            condition=store.AppendCondition(query=query, after_position=after),
            store=answers[0].store,
        )
        try:
            return retry(lambda member: EventStoreStub(member).AppendTransaction(request, timeout=10))
        except grpc.RpcError as error:
            if error_info(error).code != "APPEND_CONDITION_FAILED":
                raise


def consume(member):
    requests = queue.SimpleQueue()
    requests.put(groups.ConsumeRequest(group="welcome", credits=10))
    try:
        for answer in ConsumerGroupsStub(member).Consume(iter(requests.get, None)):
            for delivery in answer.deliveries.deliveries:
                print("welcome,", delivery.event.stream_id, flush=True)
                requests.put(groups.ConsumeRequest(acknowledged=[delivery.id], credits=1))
    finally:
        requests.put(None)


enrol("student-1", "course:7")
group = groups.CreateGroupRequest(name="welcome", source={"all": {"filter": {"type_prefix": "enrolled"}}})
try:
    retry(lambda member: ConsumerGroupsStub(member).CreateGroup(group, timeout=10))
except grpc.RpcError as error:
    if error_info(error).code != "GROUP_EXISTS":
        raise
retry(consume)
