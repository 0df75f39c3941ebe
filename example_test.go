package wheelmq_test

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/wheelmq/wheelmq"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/control"
)

func ExampleStart() {
	dir, err := os.MkdirTemp("", "wheelmq")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)

	// The fields are the keys of broker.conf. A port 0 takes a free one.
	cfg := config.Default()
	cfg.StorePathRootDir = dir
	cfg.BindAddress = "127.0.0.1"
	cfg.NamesrvListenPort = 0
	cfg.ListenPort = 0
	cfg.HTTPPort = 0

	ctx := context.Background()
	server, err := wheelmq.Start(ctx, wheelmq.Config{Config: cfg})
	if err != nil {
		log.Fatal(err)
	}

	// RocketMQ's clients connect to server.NameServerAddr() or server.GRPCAddr(). Control needs no client.
	if err := server.Control().CreateTopic(ctx, "orders", 4); err != nil {
		log.Fatal(err)
	}
	if _, err := server.Control().Produce(ctx, control.Produce{Topic: "orders", Body: []byte("hello")}); err != nil {
		log.Fatal(err)
	}
	fmt.Println("messages in orders:", server.Control().Stored("orders"))

	if err := server.Close(ctx); err != nil {
		log.Fatal(err)
	}
	// Output: messages in orders: 1
}
