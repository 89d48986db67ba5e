import module java.base;
import io.kurrent.dbclient.*;

/** The scenarios of ../../README.md. Needs -ea. */
public class Scenarios {
  static KurrentDBClient client;
  static String name;
  static String stream;

  public static void main(String[] args) throws Exception {
    // The threads of the SDK would keep a failed program alive.
    Thread.currentThread().setUncaughtExceptionHandler((_, error) -> {
      error.printStackTrace();
      System.exit(1);
    });
    var settings = KurrentDBConnectionString.parseOrThrow(args[0]);
    client = KurrentDBClient.create(settings);
    name = args[1];
    stream = name + "-1";
    streams();
    subscriptions();
    var groups = KurrentDBPersistentSubscriptionsClient.create(settings);
    groups(groups);
    all(groups);
    redirection(args[2]);
    projections(KurrentDBProjectionManagementClient.from(client));
    client.multiStreamAppend(List.of(part("a"), part("b")).iterator()).get();
    assert ids(name + "b").size() == 1;
    IO.println("session\nwaiting");
    System.in.read();
    var last = event();
    while (failure(() -> add(stream, StreamState.streamRevision(2), last)) != null) Thread.sleep(200);
    assert ids(stream).size() == 4;
    System.exit(0);
  }

  static void streams() throws Exception {
    EventData a = event(), b = event();
    for (int n = 0; n < 2; n++) add(stream, StreamState.noStream(), a, b);
    assert failure(() -> add(stream, StreamState.streamRevision(0), event())) instanceof WrongExpectedVersionException;
    for (var from : List.of(stream, "$ce-" + name)) assert ids(from).equals(List.of(a.getEventId(), b.getEventId()));
    var other = name + "_other";
    add(other, StreamState.any(), event(), event());
    var metadata = new StreamMetadata();
    metadata.setMaxCount(1L);
    client.setStreamMetadata(other, metadata).get();
    assert ids(other).size() == 1;
    client.deleteStream(other).get();
    assert failure(() -> ids(other)) instanceof StreamNotFoundException;
    client.tombstoneStream(other, DeleteStreamOptions.get()).get();
    assert failure(() -> add(other, StreamState.any(), event())) instanceof StreamDeletedException;
    IO.println("streams");
  }

  static void subscriptions() throws Exception {
    var seen = new LinkedBlockingQueue<RecordedEvent>();
    var listener = new SubscriptionListener() {
      @Override public void onEvent(Subscription subscription, ResolvedEvent event) {
        seen.add(event.getEvent());
      }
    };
    var live = client.subscribeToStream(stream, listener, SubscribeToStreamOptions.get().fromRevision(1)).get();
    add(stream, StreamState.any(), event());
    assert seen.take().getRevision() == 2;
    live.stop();
    var filter = SubscriptionFilter.newBuilder().addStreamNamePrefix(stream).build();
    var filtered = client.subscribeToAll(listener, SubscribeToAllOptions.get().fromStart().filter(filter)).get();
    assert seen.take().getStreamId().equals(stream);
    filtered.stop();
    IO.println("subscriptions");
  }

  static void groups(KurrentDBPersistentSubscriptionsClient groups) throws Exception {
    groups.createToStream(stream, "g", CreatePersistentSubscriptionToStreamOptions.get().startFrom(2)).get();
    groups.updateToStream(stream, "g", UpdatePersistentSubscriptionToStreamOptions.get().startFrom(2)).get();
    var seen = new LinkedBlockingQueue<ResolvedEvent>();
    var consumer = groups.subscribeToStream(stream, "g", new PersistentSubscriptionListener() {
      @Override public void onEvent(PersistentSubscription subscription, int retries, ResolvedEvent event) {
        seen.add(event);
      }
    }).get();
    consumer.nack(NackAction.Park, "later", seen.take());
    while (groups.getInfoToStream(stream, "g").get().get().getStats().getParkedMessageCount() != 1) Thread.sleep(200);
    groups.replayParkedMessagesToStream(stream, "g").get();
    var again = seen.take();
    assert again.getEvent().getRevision() == 2;
    consumer.ack(again);
    consumer.stop();
    assert groups.listToStream(stream).get().size() == 1;
    groups.restartSubsystem().get();
    groups.deleteToStream(stream, "g").get();
    IO.println("groups");
  }

  static void all(KurrentDBPersistentSubscriptionsClient groups) throws Exception {
    var newest = client.readAll(ReadAllOptions.get().backwards().fromEnd().maxCount(1000)).get().getEvents();
    var own = newest.stream().map(ResolvedEvent::getEvent).filter(event -> event.getStreamId().equals(stream)).toList();
    assert own.size() == 3 && own.getFirst().getRevision() == 2;
    var filter = SubscriptionFilter.newBuilder().withStreamNameRegularExpression("^" + stream + "$").build();
    var options = CreatePersistentSubscriptionToAllOptions.get().startFrom(own.get(1).getPosition()).filter(filter);
    groups.createToAll(name, options).get();
    var seen = new LinkedBlockingQueue<ResolvedEvent>();
    var consumer = groups.subscribeToAll(name, new PersistentSubscriptionListener() {
      @Override public void onEvent(PersistentSubscription subscription, int retries, ResolvedEvent event) {
        seen.add(event);
      }
    }).get();
    assert seen.take().getEvent().getEventId().equals(own.get(1).getEventId());
    consumer.stop();
    IO.println("all");
  }

  static void projections(KurrentDBProjectionManagementClient manager) throws Exception {
    var script = "fromStream('" + stream + "').when({ $init: () => ({ n: 0 }), $any(s) { s.n++ } }).outputState()";
    manager.create(name, script, CreateProjectionOptions.get().emitEnabled(true)).get();
    while (manager.getStatus(name).get().getEventsProcessedAfterRestart() < 3) Thread.sleep(200);
    assert ((Number) manager.getState(name, Map.class).get().get("n")).intValue() == 3;
    assert ids("$projections-" + name + "-result").size() == 3;
    manager.disable(name).get();
    assert manager.list().get().stream().anyMatch(one -> one.getName().equals(name) && one.getStatus().equals("Stopped"));
    manager.delete(name).get();
    IO.println("projections");
  }

  static void redirection(String follower) throws Exception {
    var listed = redirected(follower, to -> KurrentDBPersistentSubscriptionsClient.create(to).listToAll());
    assert listed.stream().anyMatch(info -> info.getGroupName().equals(name));
    redirected(follower, to -> KurrentDBClient.create(to).appendToStream(name + "_redirected", event()));
    IO.println("redirection");
  }

  /** Given one address, this SDK version reconnects to it, so the caller follows the redirect. */
  static <T> T redirected(String url, Function<KurrentDBClientSettings, Future<T>> call) throws Exception {
    try {
      return call.apply(KurrentDBConnectionString.parseOrThrow(url)).get();
    } catch (ExecutionException error) {
      var leader = ((NotLeaderException) error.getCause()).getLeaderEndpoint();
      var moved = url.replaceFirst("localhost:\\d+", leader.getHostString() + ":" + leader.getPort());
      return call.apply(KurrentDBConnectionString.parseOrThrow(moved)).get();
    }
  }

  static EventData event() {
    return EventData.builderAsJson(UUID.randomUUID(), "Counted", "{}".getBytes()).build();
  }

  static AppendStreamRequest part(String end) {
    return new AppendStreamRequest(name + end, List.of(event()).iterator(), StreamState.noStream());
  }

  static WriteResult add(String to, StreamState state, EventData... events) throws Exception {
    return client.appendToStream(to, AppendToStreamOptions.get().streamState(state), events).get();
  }

  static List<UUID> ids(String from) throws Exception {
    var events = client.readStream(from, ReadStreamOptions.get().fromStart().resolveLinkTos()).get().getEvents();
    return events.stream().map(event -> event.getEvent().getEventId()).toList();
  }

  static Throwable failure(Callable<?> work) throws Exception {
    try {
      work.call();
      return null;
    } catch (ExecutionException error) {
      System.err.println(error);
      return error.getCause();
    }
  }
}
