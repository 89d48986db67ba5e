// The scenarios of ../../../README.md.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/google/uuid"
	k "github.com/kurrent-io/KurrentDB-Client-Go/kurrentdb"
)

var (
	ctx    = context.Background()
	client = connect(os.Args[1])
	name   = os.Args[2]
	stream = name + "-1"
)

func main() {
	streams()
	subscriptions()
	groups()
	all()
	redirection()
	projections()
	gossip()
	transactions()
	fmt.Println("waiting")
	fmt.Scanln()
	last := event()
	until(func() bool { return add(stream, k.Revision(2), last) == nil })
	check(len(must(ids(stream))) == 4)
}

func streams() {
	a, b, other := event(), event(), name+"_other"
	for range 2 {
		must(0, add(stream, k.NoStream{}, a, b))
	}
	fails(add(stream, k.Revision(0), event()), k.ErrorCodeWrongExpectedVersion)
	for _, from := range []string{stream, "$ce-" + name} {
		check(slices.Equal(must(ids(from)), []uuid.UUID{a.EventID, b.EventID}))
	}
	must(0, add(other, k.Any{}, event(), event()))
	metadata := k.StreamMetadata{}
	metadata.SetMaxCount(1)
	must(client.SetStreamMetadata(ctx, other, k.AppendToStreamOptions{}, metadata))
	check(len(must(ids(other))) == 1)
	must(client.DeleteStream(ctx, other, k.DeleteStreamOptions{}))
	_, err := ids(other)
	fails(err, k.ErrorCodeResourceNotFound)
	must(client.TombstoneStream(ctx, other, k.TombstoneStreamOptions{}))
	_, err = ids(other)
	fails(err, k.ErrorCodeStreamDeleted)
	fmt.Println("streams")
}

func subscriptions() {
	live := must(client.SubscribeToStream(ctx, stream, k.SubscribeToStreamOptions{From: k.Revision(1)}))
	must(0, add(stream, k.Revision(1), event()))
	check(first(live).EventNumber == 2)
	filter := &k.SubscriptionFilter{Type: k.StreamFilterType, Prefixes: []string{stream}}
	check(first(must(client.SubscribeToAll(ctx, k.SubscribeToAllOptions{From: k.Start{}, Filter: filter}))).StreamID == stream)
	fmt.Println("subscriptions")
}

func groups() {
	options := k.PersistentStreamSubscriptionOptions{StartFrom: k.Revision(2)}
	must(0, client.CreatePersistentSubscription(ctx, stream, "g", options))
	must(0, client.UpdatePersistentSubscription(ctx, stream, "g", options))
	consumer := must(client.SubscribeToPersistentSubscription(ctx, stream, "g", k.SubscribeToPersistentSubscriptionOptions{}))
	must(0, consumer.Nack("later", k.NackActionPark, consumer.Recv().EventAppeared.Event))
	until(func() bool {
		info := must(client.GetPersistentSubscriptionInfo(ctx, stream, "g", k.GetPersistentSubscriptionOptions{}))
		return info.Stats.ParkedMessagesCount == 1
	})
	must(0, client.ReplayParkedMessages(ctx, stream, "g", k.ReplayParkedMessagesOptions{}))
	again := consumer.Recv().EventAppeared.Event
	check(again.Event.EventNumber == 2)
	must(0, consumer.Ack(again))
	consumer.Close()
	check(len(must(client.ListPersistentSubscriptionsForStream(ctx, stream, k.ListPersistentSubscriptionsOptions{}))) == 1)
	must(0, client.RestartPersistentSubscriptionSubsystem(ctx, k.RestartPersistentSubscriptionSubsystemOptions{}))
	must(0, client.DeletePersistentSubscription(ctx, stream, "g", k.DeletePersistentSubscriptionOptions{}))
	fmt.Println("groups")
}

func all() {
	newest := must(client.ReadAll(ctx, k.ReadAllOptions{Direction: k.Backwards, From: k.End{}}, 1000))
	var own []*k.RecordedEvent
	for next, err := newest.Recv(); err == nil; next, err = newest.Recv() {
		if next.Event.StreamID == stream {
			own = append(own, next.Event)
		}
	}
	check(len(own) == 3 && own[0].EventNumber == 2)
	filter := &k.SubscriptionFilter{Type: k.StreamFilterType, Regex: "^" + stream + "$"}
	options := k.PersistentAllSubscriptionOptions{StartFrom: own[1].Position, Filter: filter}
	must(0, client.CreatePersistentSubscriptionToAll(ctx, name, options))
	consumer := must(client.SubscribeToPersistentSubscriptionToAll(ctx, name, k.SubscribeToPersistentSubscriptionOptions{}))
	check(consumer.Recv().EventAppeared.Event.Event.EventID == own[1].EventID)
	consumer.Close()
	fmt.Println("all")
}

func redirection() {
	lister, writer, one := connect(os.Args[3]), connect(os.Args[3]), event()
	until(func() bool {
		listed, err := lister.ListPersistentSubscriptionsToAll(ctx, k.ListPersistentSubscriptionsOptions{})
		check(err != nil || slices.ContainsFunc(listed, func(info k.PersistentSubscriptionInfo) bool { return info.GroupName == name }))
		return err == nil
	})
	until(func() bool {
		_, err := writer.AppendToStream(ctx, name+"_redirected", k.AppendToStreamOptions{StreamState: k.NoStream{}}, one)
		return err == nil
	})
	fmt.Println("redirection")
}

func projections() {
	manager, options := k.NewProjectionClientFromExistingClient(client), k.GenericProjectionOptions{}
	script := "fromStream('" + stream + "').when({ $init: () => ({ n: 0 }), $any(s) { s.n++ } }).outputState()"
	must(0, manager.Create(ctx, name, script, k.CreateProjectionOptions{}))
	until(func() bool {
		return must(manager.GetResult(ctx, name, k.GetResultProjectionOptions{})).GetStructValue().AsMap()["n"] == 3.0
	})
	check(len(must(ids("$projections-"+name+"-result"))) == 3)
	must(0, manager.Disable(ctx, name, options))
	check(must(manager.GetStatus(ctx, name, options)).Status == "Stopped")
	must(0, manager.Delete(ctx, name, k.DeleteProjectionOptions{}))
	fmt.Println("projections")
}

func gossip() {
	leaders := 0
	for _, member := range must(client.Gossip(ctx)) {
		if member.State.String() == "Leader" {
			leaders++
		}
	}
	check(leaders == 1)
	fmt.Println("gossip")
}

func transactions() {
	a, b, events := name+"a", name+"b", slices.Values([]k.EventData{event()})
	must(client.MultiStreamAppend(ctx, slices.Values([]k.AppendStreamRequest{
		{StreamName: a, Events: events, ExpectedStreamState: k.NoStream{}},
		{StreamName: b, Events: events, ExpectedStreamState: k.NoStream{}},
	})))
	check(len(must(ids(b))) == 1)
	fmt.Println("session")
	records := []k.AppendRecord{{Stream: b, Record: event()}, {Stream: a, Record: event()}, {Stream: b, Record: event()}}
	must(client.AppendRecords(ctx, records, k.StreamStateCheck{Stream: stream, ExpectedState: k.Revision(2)}))
	check(len(must(ids(b))) == 3)
	fmt.Println("records")
}

func connect(url string) *k.Client {
	return must(k.NewClient(must(k.ParseConnectionString(url))))
}

func event() k.EventData {
	return k.EventData{EventID: uuid.New(), EventType: "Counted", ContentType: k.ContentTypeJson, Data: []byte("{}")}
}

func add(to string, state k.StreamState, events ...k.EventData) error {
	_, err := client.AppendToStream(ctx, to, k.AppendToStreamOptions{StreamState: state}, events...)
	return err
}

func ids(from string) (found []uuid.UUID, err error) {
	events, err := client.ReadStream(ctx, from, k.ReadStreamOptions{ResolveLinkTos: true}, 100)
	for err == nil {
		var next *k.ResolvedEvent
		if next, err = events.Recv(); err == nil {
			found = append(found, next.Event.EventID)
		}
	}
	if errors.Is(err, io.EOF) {
		return found, nil
	}
	return nil, err
}

func first(subscription *k.Subscription) *k.RecordedEvent {
	defer subscription.Close()
	for {
		message := subscription.Recv()
		check(message.SubscriptionDropped == nil)
		if message.EventAppeared != nil {
			return message.EventAppeared.Event
		}
	}
}

func until(condition func() bool) {
	for !condition() {
		time.Sleep(200 * time.Millisecond)
	}
}

func fails(err error, code k.ErrorCode) {
	known, succeeded := k.FromError(err)
	check(!succeeded && known.IsErrorCode(code))
}

func check(holds bool) {
	if !holds {
		panic("a check failed")
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
