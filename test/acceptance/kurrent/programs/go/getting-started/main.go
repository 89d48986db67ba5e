package main

import (
	"context"
	"fmt"
	"os"

	"github.com/kurrent-io/KurrentDB-Client-Go/kurrentdb"
)

func main() {
	client := must(kurrentdb.NewClient(must(kurrentdb.ParseConnectionString(os.Args[1]))))
	event := kurrentdb.EventData{EventType: "Greeted", ContentType: kurrentdb.ContentTypeJson, Data: []byte(`{"text":"hello"}`)}
	must(client.AppendToStream(context.Background(), os.Args[2], kurrentdb.AppendToStreamOptions{}, event))
	events := must(client.ReadStream(context.Background(), os.Args[2], kurrentdb.ReadStreamOptions{}, 10))
	fmt.Println(string(must(events.Recv()).Event.Data))
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
