// Appends and reads with KurrentDB's client. ../python-and-go.md says how to run this program.
package main

import (
	"context"
	"fmt"
	"io"
	"math"

	k "github.com/kurrent-io/KurrentDB-Client-Go/kurrentdb"
)

func main() {
	ctx := context.Background()
	client := must(k.NewClient(must(k.ParseConnectionString("kurrentdb://127.0.0.1:4000?tls=false"))))
	defer client.Close()
	placed := k.EventData{EventType: "order-placed", ContentType: k.ContentTypeJson, Data: []byte(`{"total":10}`)}
	must(client.AppendToStream(ctx, "orders-go", k.AppendToStreamOptions{StreamState: k.NoStream{}}, placed))
	events := must(client.ReadStream(ctx, "orders-go", k.ReadStreamOptions{}, math.MaxInt64))
	defer events.Close()
	var last *k.RecordedEvent
	for next, err := events.Recv(); err != io.EOF; next, err = events.Recv() {
		last = must(next, err).Event
	}
	paid := k.EventData{EventType: "order-paid", ContentType: k.ContentTypeJson, Data: []byte(`{"by":"card"}`)}
	must(client.AppendToStream(ctx, "orders-go", k.AppendToStreamOptions{StreamState: k.Revision(last.EventNumber)}, paid))
	fmt.Println(last.EventType, string(last.Data)) // prints: order-placed {"total":10}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
