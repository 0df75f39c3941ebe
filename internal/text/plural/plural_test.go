package plural

import "fmt"

func ExampleCount() {
	for n := range 3 {
		fmt.Println(Count(n, "message is|messages are"), "in", Count(n, "queue"))
	}
	// Output:
	// 0 messages are in 0 queues
	// 1 message is in 1 queue
	// 2 messages are in 2 queues
}
