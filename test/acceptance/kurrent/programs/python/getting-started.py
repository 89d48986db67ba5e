import sys
from kurrentdbclient import KurrentDBClient, NewEvent, StreamState

client = KurrentDBClient(uri=sys.argv[1])
event = NewEvent(type="Greeted", data=b'{"text":"hello"}')
client.append_to_stream(sys.argv[2], current_version=StreamState.NO_STREAM, events=[event])
for recorded in client.get_stream(sys.argv[2]):
    print(recorded.data.decode())
