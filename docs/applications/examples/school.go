// Enrols a student on a condition, and consumes from a consumer group, through failovers.
// ../python-and-go.md says how to generate the client and run this program.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"time"
	"uuid"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	g "school/graveyar/v1"
)

var members []*grpc.ClientConn

func errorInfo(err error) *g.ErrorInfo {
	for _, detail := range status.Convert(err).Details() {
		if info, ok := detail.(*g.ErrorInfo); ok {
			return info
		}
	}
	return &g.ErrorInfo{}
}

func retry(call func(context.Context, *grpc.ClientConn) error) error {
	for {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		err := call(ctx, members[0])
		cancel()
		isGone := status.Code(err) == codes.Unavailable || status.Code(err) == codes.DeadlineExceeded
		if !isGone && !errorInfo(err).Retryable {
			return err
		}
		log.Println("trying the next member:", err)
		members = append(members[1:], members[0])
		time.Sleep(200 * time.Millisecond)
	}
}

func readAll(query *g.Query) (answers []*g.ReadResponse, err error) {
	read := &g.ReadAllRequest{Filter: &g.Filter{Kind: &g.Filter_Query{Query: query}}, ReportPosition: new(true)}
	err = retry(func(ctx context.Context, member *grpc.ClientConn) error {
		answers = nil
		call, err := g.NewEventStoreClient(member).ReadAll(ctx, read)
		for err == nil {
			var answer *g.ReadResponse
			if answer, err = call.Recv(); err == io.EOF {
				return nil
			}
			answers = append(answers, answer)
		}
		return err
	})
	return answers, err
}

func enrol(student, course string) error {
	query := &g.Query{Items: []*g.QueryItem{{Types: []string{"enrolled"}, Tags: []string{course}}}}
	event := &g.Event{Id: uuid.New().String(), Type: "enrolled", Tags: []string{course}}
	for {
		answers, err := readAll(query)
		if err != nil {
			return err
		}
		taken := 0
		for _, answer := range answers {
			taken += len(answer.Events)
		}
		if taken >= 30 {
			return fmt.Errorf("the course is full")
		}
		request := &g.AppendTransactionRequest{
			Appends:   []*g.AppendEventRequest{{StreamId: student, Events: []*g.Event{event}}},
			Condition: &g.AppendCondition{Query: query, AfterPosition: answers[len(answers)-1].ExaminedPosition},
			Store:     answers[0].Store,
		}
		err = retry(func(ctx context.Context, member *grpc.ClientConn) error {
			_, err := g.NewEventStoreClient(member).AppendTransaction(ctx, request)
			return err
		})
		if errorInfo(err).Code != "APPEND_CONDITION_FAILED" {
			return err
		}
	}
}

// A consumer has no deadline. If Send fails, the next Recv returns the reason.
func consume(_ context.Context, member *grpc.ClientConn) error {
	call, err := g.NewConsumerGroupsClient(member).Consume(context.Background())
	if err != nil {
		return err
	}
	_ = call.Send(&g.ConsumeRequest{Group: "welcome", Credits: 10})
	for {
		answer, err := call.Recv()
		if err != nil {
			return err
		}
		for _, delivery := range answer.GetDeliveries().GetDeliveries() {
			fmt.Println("welcome,", delivery.Event.StreamId)
			_ = call.Send(&g.ConsumeRequest{Acknowledged: []uint64{delivery.Id}, Credits: 1})
		}
	}
}

func main() {
	for _, address := range os.Args[1:] {
		member, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			log.Fatal(err)
		}
		members = append(members, member)
	}
	if err := enrol("student-1", "course:7"); err != nil {
		log.Fatal(err)
	}
	all := &g.GroupSource_AllSource{Filter: &g.Filter{Kind: &g.Filter_TypePrefix{TypePrefix: "enrolled"}}}
	group := &g.CreateGroupRequest{Name: "welcome", Source: &g.GroupSource{Kind: &g.GroupSource_All{All: all}}}
	err := retry(func(ctx context.Context, member *grpc.ClientConn) error {
		_, err := g.NewConsumerGroupsClient(member).CreateGroup(ctx, group)
		return err
	})
	if err != nil && errorInfo(err).Code != "GROUP_EXISTS" {
		log.Fatal(err)
	}
	log.Fatal(retry(consume))
}
