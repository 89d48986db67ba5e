use kurrentdb::{Client, EventData};

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let args: Vec<String> = std::env::args().collect();
    let client = Client::new(args[1].parse()?)?;
    let event = EventData::json("Greeted", &serde_json::json!({ "text": "hello" }))?;
    client.append_to_stream(args[2].as_str(), &Default::default(), event).await?;
    let mut events = client.read_stream(args[2].as_str(), &Default::default()).await?;
    while let Some(event) = events.next().await? {
        println!("{}", String::from_utf8_lossy(&event.get_original_event().data));
    }
    Ok(())
}
