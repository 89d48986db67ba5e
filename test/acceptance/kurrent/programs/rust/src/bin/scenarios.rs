//! The scenarios of ../../../../README.md.
use kurrentdb::*;
use std::time::Duration;
use tokio::time::sleep;
use uuid::Uuid;

const PAUSE: Duration = Duration::from_millis(200);

#[tokio::main]
async fn main() -> std::result::Result<(), Box<dyn std::error::Error>> {
    let args: Vec<String> = std::env::args().collect();
    let mut client = Client::new(args[1].parse()?)?;
    let stream = &*format!("{}-1", args[2]);
    streams(&client, &args[2], stream).await?;
    subscriptions(&client, stream).await?;
    groups(&client, stream).await?;
    all(&client, &args[2], stream).await?;
    redirection(args[3].parse()?, &args[2]).await?;
    ProjectionClient::from(client.clone()).restart_subsystem(&Default::default()).await?;
    println!("projections");
    users(client.clone().into()).await?;
    operations(client.clone().into()).await?;
    println!("waiting");
    std::io::stdin().read_line(&mut String::new())?;
    let last = event();
    while let Err(error) = client.append_to_stream(stream, &after(2), last.clone()).await {
        eprintln!("{error}");
        // This version of the SDK never leaves a dead member.
        client = Client::new(args[1].parse()?)?;
        sleep(PAUSE).await;
    }
    assert_eq!(ids(&client, stream).await?.len(), 4);
    Ok(())
}

async fn streams(client: &Client, name: &str, stream: &str) -> Result<()> {
    let first = [Uuid::new_v4(), Uuid::new_v4()];
    let batch = client.batch_append(&Default::default()).await?;
    for _ in 0..2 {
        batch.append_to_stream(stream, StreamState::NoStream, first.map(|id| event().id(id)).to_vec()).await?;
    }
    let conflict = client.append_to_stream(stream, &after(0), event()).await;
    assert!(matches!(conflict, Err(Error::WrongExpectedVersion { .. })));
    assert_eq!(ids(client, stream).await?, first);
    assert_eq!(ids(client, &format!("$ce-{name}")).await?, first);
    let other = &*format!("{name}_other");
    client.append_to_stream(other, &Default::default(), vec![event(), event()]).await?;
    client.set_stream_metadata(other, &Default::default(), &StreamMetadata::builder().max_count(1).build()).await?;
    assert_eq!(ids(client, other).await?.len(), 1);
    client.delete_stream(other, &Default::default()).await?;
    assert!(matches!(ids(client, other).await, Err(Error::ResourceNotFound)));
    client.tombstone_stream(other, &Default::default()).await?;
    assert!(matches!(ids(client, other).await, Err(Error::ResourceDeleted)));
    println!("streams");
    Ok(())
}

async fn subscriptions(client: &Client, stream: &str) -> Result<()> {
    let options = SubscribeToStreamOptions::default().start_from(StreamPosition::Position(1));
    let mut live = client.subscribe_to_stream(stream, &options).await;
    client.append_to_stream(stream, &after(1), event()).await?;
    assert_eq!(live.next().await?.get_original_event().revision, 2);
    let filter = SubscriptionFilter::on_stream_name().add_prefix(stream);
    let options = SubscribeToAllOptions::default().position(StreamPosition::Start).filter(filter);
    assert_eq!(client.subscribe_to_all(&options).await.next().await?.get_original_stream_id(), stream);
    println!("subscriptions");
    Ok(())
}

async fn groups(client: &Client, stream: &str) -> Result<()> {
    let options = PersistentSubscriptionOptions::default().start_from(StreamPosition::Position(2));
    client.create_persistent_subscription(stream, "g", &options).await?;
    client.update_persistent_subscription(stream, "g", &options).await?;
    let mut consumer = client.subscribe_to_persistent_subscription(stream, "g", &Default::default()).await?;
    let delivered = consumer.next().await?;
    consumer.nack(&delivered, NakAction::Park, "later").await?;
    while client.get_persistent_subscription_info(stream, "g", &Default::default()).await?.stats.parked_message_count != 1 {
        sleep(PAUSE).await;
    }
    client.replay_parked_messages(stream, "g", &Default::default()).await?;
    let again = consumer.next().await?;
    assert_eq!(again.get_original_event().revision, 2);
    consumer.ack(&again).await?;
    assert_eq!(client.list_persistent_subscriptions_for_stream(stream, &Default::default()).await?.len(), 1);
    client.restart_persistent_subscription_subsystem(&Default::default()).await?;
    client.delete_persistent_subscription(stream, "g", &Default::default()).await?;
    println!("groups");
    Ok(())
}

async fn all(client: &Client, name: &str, stream: &str) -> Result<()> {
    let options = ReadAllOptions::default().position(StreamPosition::End).backwards().max_count(1000);
    let mut newest = client.read_all(&options).await?;
    let mut own = vec![];
    while let Some(resolved) = newest.next().await? {
        own.extend(resolved.event.filter(|event| event.stream_id() == stream));
    }
    assert_eq!(own.iter().map(|event| event.revision).collect::<Vec<_>>(), [2, 1, 0]);
    let options = PersistentSubscriptionToAllOptions::default()
        .start_from(StreamPosition::Position(own[1].position))
        .filter(SubscriptionFilter::on_stream_name().regex(format!("^{stream}$")));
    client.create_persistent_subscription_to_all(name, &options).await?;
    let mut consumer = client.subscribe_to_persistent_subscription_to_all(name, &Default::default()).await?;
    assert_eq!(consumer.next().await?.get_original_event().id, own[1].id);
    println!("all");
    Ok(())
}

async fn redirection(follower: ClientSettings, name: &str) -> std::result::Result<(), Box<dyn std::error::Error>> {
    let (lister, writer, one) = (Client::new(follower.clone())?, Client::new(follower)?, event());
    let listed = loop {
        match lister.list_persistent_subscriptions_to_all(&Default::default()).await {
            Err(Error::NotLeaderException(_)) => sleep(PAUSE).await,
            other => break other?,
        }
    };
    assert!(listed.iter().any(|info| info.group_name == name));
    while let Err(error) = writer.append_to_stream(format!("{name}_redirected"), &Default::default(), one.clone()).await {
        assert!(matches!(error, Error::NotLeaderException(_)));
        sleep(PAUSE).await;
    }
    println!("redirection");
    Ok(())
}

async fn users(client: operations::Client) -> Result<()> {
    let options = &Default::default();
    client.create_user("ann", "password 1", "Ann", vec![], options).await?;
    client.update_user("ann", "password 1", "Ann", vec!["$ops".into()], options).await?;
    client.reset_user_password("ann", "password 2", options).await?;
    client.change_user_password("ann", "password 2", "password 3", options).await?;
    assert_eq!(client.user_details("ann", options).await?.next().await?.unwrap().groups, ["$ops"]);
    client.disable_user("ann", options).await?;
    assert!(client.user_details("ann", options).await?.next().await?.unwrap().disabled);
    client.enable_user("ann", options).await?;
    client.delete_user("ann", options).await?;
    println!("users");
    Ok(())
}

async fn operations(client: operations::Client) -> Result<()> {
    let options = &Default::default();
    assert_eq!(client.server_version().await?.version().major(), 26);
    client.restart_persistent_subscriptions(options).await?;
    client.start_scavenge(1, 0, options).await?;
    println!("operations");
    Ok(())
}

fn event() -> EventData {
    EventData::json("Counted", &1).unwrap().id(Uuid::new_v4())
}

fn after(revision: u64) -> AppendToStreamOptions {
    AppendToStreamOptions::default().stream_state(StreamState::StreamRevision(revision))
}

async fn ids(client: &Client, stream: &str) -> Result<Vec<Uuid>> {
    let mut events = client.read_stream(stream, &ReadStreamOptions::default().resolve_link_tos()).await?;
    let mut found = vec![];
    while let Some(resolved) = events.next().await? {
        found.push(resolved.event.unwrap().id);
    }
    Ok(found)
}
