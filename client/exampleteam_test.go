package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"raftboard/client"
)

// A lock on a directory keeps other loops off every file below it.
func ExampleLoop_Lock() {
	board, cleanUp := newBoard()
	defer cleanUp()
	ctx := context.Background()
	first, err := board.OpenLoop(ctx, client.LoopOptions{})
	if err != nil {
		log.Fatal(err)
	}
	second, err := board.OpenLoop(ctx, client.LoopOptions{})
	if err != nil {
		log.Fatal(err)
	}

	lock, _, err := first.Lock(ctx, []string{"src/parser"}, client.LockOptions{})
	if err != nil {
		log.Fatal(err)
	}
	if _, res, err := second.Lock(ctx, []string{"src/parser/lex.go"}, client.LockOptions{}); errors.Is(err, client.ErrHeld) {
		fmt.Println(res.Locks[0].Holder, "holds", res.Locks[0].Path)
	}
	if err := lock.Unlock(ctx); err != nil {
		log.Fatal(err)
	}

	lock, _, err = second.Lock(ctx, []string{"./src/parser/lex.go"}, client.LockOptions{Wait: time.Minute})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("locked", lock.Paths())
	// Output:
	// ann holds src/parser
	// locked [src/parser/lex.go]
}

// A message reaches the inbox of each recipient.
func ExampleBoard_Send() {
	board, cleanUp := newBoard()
	defer cleanUp()
	ctx := context.Background()

	if _, err := board.Send(ctx, client.Letter{To: []string{"bob", "carol"}, Text: "The parser is done."}); err != nil {
		log.Fatal(err)
	}
	inbox, _, err := board.As("carol").Inbox(ctx, client.InboxOptions{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(inbox.Rows[0].Message.Content)
	// Output: @bob @carol The parser is done.
}

// A message repeats until it is marked as read, so mark it after you have handled it.
func ExampleBoard_Inbox() {
	ann, cleanUp := newBoard()
	defer cleanUp()
	ctx, bob := context.Background(), ann.As("bob")
	sent, err := ann.Send(ctx, client.Letter{To: []string{"bob"}, Text: "Is the parser done?"})
	if err != nil {
		log.Fatal(err)
	}

	inbox, _, err := bob.Inbox(ctx, client.InboxOptions{Wait: time.Minute})
	if err != nil {
		log.Fatal(err)
	}
	for _, row := range inbox.Rows {
		fmt.Println(row.Message.Content)
		if _, err := bob.Send(ctx, client.Letter{ReplyTo: row.Message.Sequence, Text: "Yes."}); err != nil {
			log.Fatal(err)
		}
		if _, err := bob.MarkRead(ctx, row.Message.Sequence, 0); err != nil {
			log.Fatal(err)
		}
	}

	answers, _, err := ann.Inbox(ctx, client.InboxOptions{AnswersTo: sent.Version, Wait: time.Minute})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(answers.Rows[0].Message.Content)
	// Output:
	// @bob Is the parser done?
	// Yes.
}
