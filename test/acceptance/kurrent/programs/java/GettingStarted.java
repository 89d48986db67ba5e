import io.kurrent.dbclient.*;

void main(String[] args) throws Exception {
  var client = KurrentDBClient.create(KurrentDBConnectionString.parseOrThrow(args[0]));
  client.appendToStream(args[1], EventData.builderAsJson("Greeted", "{\"text\":\"hello\"}".getBytes()).build()).get();
  for (var event : client.readStream(args[1], ReadStreamOptions.get().fromStart()).get().getEvents()) {
    IO.println(new String(event.getOriginalEvent().getEventData()));
  }
  System.exit(0);
}
