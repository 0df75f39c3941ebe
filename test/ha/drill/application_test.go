package drill

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/lists"
	"github.com/wheelmq/wheelmq/test/goclient"
)

const password = "the-password-of-the-shop"

// patiently ends the commands that are not from a page.
var patiently = " --timeout " + await.Request.String()

// An application sends normal and delayed messages, consumes them, and keeps a ledger.
type application struct {
	d    *drill
	stop func()

	mu     sync.Mutex
	orders []*order
	early  []string
	last   string // the result of the last send
}

type order struct {
	body                               string
	due                                time.Time
	acknowledged, received, expendable bool
}

// startApplication returns when the application works. One more message stays pending for the whole drill.
func (d *drill) startApplication() {
	d.t.Helper()
	d.run("wheelmq topics create orders" + patiently)
	d.run("wheelmq groups create billing" + patiently)
	d.run("wheelmq send orders unpaid --key order-4711 --in 48h" + patiently)
	if d.secured {
		d.run("WHEELMQ_NEW_PASSWORD=" + password + " wheelmq users create shop --producer orders --consumer orders --group billing" + patiently)
	}
	d.app = &application{d: d, stop: func() {}}
	d.app.connect(d.servers...)
	d.t.Cleanup(func() { d.app.stop() })
	d.app.awaitSends()
}

// connect restarts the application with other name servers.
func (a *application) connect(servers ...*server) {
	a.stop()
	t, addrs := a.d.t, nameServers(servers)
	var user primitive.Credentials
	if a.d.secured {
		user = primitive.Credentials{AccessKey: "shop", SecretKey: password}
	}
	p := goclient.Producer(t, addrs[0], producer.WithNameServer(addrs), ownTLS[producer.Option](a.d.secured), producer.WithCredentials(user),
		producer.WithRetry(0), producer.WithSendMsgTimeout(10*time.Second))
	c := goclient.Push(t, "orders", consumer.MessageSelector{}, a.receive, consumer.WithNameServer(addrs), ownTLS[consumer.Option](a.d.secured),
		consumer.WithCredentials(user), consumer.WithGroupName("billing"), consumer.WithInstance(goclient.InstanceName()),
		consumer.WithConsumeFromWhere(consumer.ConsumeFromFirstOffset))
	ctx, cancel := context.WithCancel(t.Context())
	var sending sync.WaitGroup
	sending.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(200 * time.Millisecond) {
			m, o := a.next()
			sendCtx, cancel := context.WithTimeout(ctx, 10*time.Second)
			result, err := p.SendSync(sendCtx, m)
			cancel()
			a.mu.Lock()
			o.acknowledged, a.last = err == nil && result.Status == primitive.SendOK, fmt.Sprint(result, err)
			a.mu.Unlock()
		}
	})
	a.stop = sync.OnceFunc(func() {
		cancel()
		sending.Wait()
		_, _ = p.Shutdown(), c.Shutdown() // their servers may be gone
	})
}

// ownTLS is WithTls for one client. The library's option changes a setting that all clients of the process share, so drills with
// and without TLS would break each other's next connections.
func ownTLS[Option ~func(*Options), Options any](on bool) Option {
	return func(o *Options) {
		shared := reflect.ValueOf(o).Elem().FieldByName("RemotingClientConfig")
		own := reflect.New(shared.Type().Elem())
		own.Elem().Set(shared.Elem())
		own.Elem().FieldByName("UseTls").SetBool(on)
		shared.Set(own)
	}
}

// next delays every other message, so that each failure finds some pending and some due.
func (a *application) next() (*primitive.Message, *order) {
	a.mu.Lock()
	defer a.mu.Unlock()
	n := len(a.orders)
	o := &order{body: fmt.Sprintf("sale-%06d", n)}
	m := primitive.NewMessage("orders", []byte(o.body))
	if n%2 == 1 {
		seconds := 1 + n/2%8
		o.due = time.Now().Add(await.Shortest(time.Duration(seconds) * time.Second))
		m.WithProperty("TIMER_DELAY_SEC", fmt.Sprint(seconds))
	}
	a.orders = append(a.orders, o)
	return m, o
}

func (a *application) receive(_ context.Context, messages ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, m := range messages {
		var n int
		if _, err := fmt.Sscanf(string(m.Body), "sale-%d", &n); err == nil {
			a.orders[n].received = true
			if time.Now().Before(a.orders[n].due) {
				a.early = append(a.early, string(m.Body))
			}
		}
	}
	return consumer.ConsumeSuccess, nil
}

// position is the number of the next message.
func (a *application) position() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.orders)
}

// acknowledged returns the acknowledged messages in a range of positions that meet a condition.
func (a *application) acknowledged(from, to int, matches func(*order) bool) (bodies []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, o := range a.orders[from:min(to, len(a.orders))] {
		if o.acknowledged && matches(o) {
			bodies = append(bodies, o.body)
		}
	}
	return bodies
}

// awaitSends waits until new messages are acknowledged, and returns a position before which all sends have ended.
func (a *application) awaitSends() int {
	a.d.t.Helper()
	from := a.position()
	for deadline := time.Now().Add(await.Patience); ; time.Sleep(100 * time.Millisecond) {
		if len(a.acknowledged(from, a.position(), func(*order) bool { return true })) >= 10 {
			return a.position() - 1
		}
		if time.Now().After(deadline) {
			_, _ = a.d.try("wheelmq cluster")
			a.mu.Lock()
			defer a.mu.Unlock()
			a.d.t.Fatalf("the application cannot send: %s", a.last)
		}
	}
}

// mayLose declares the loss that the page announces: the messages from a position until now.
func (a *application) mayLose(from int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, o := range a.orders[from:] {
		o.expendable = true
	}
}

// compare ends a drill. The application must work again, and each acknowledged message must have reached its consumer and be in the
// topic once.
func (a *application) compare() {
	d := a.d
	d.t.Helper()
	end := a.awaitSends()
	var missing []string
	for deadline := time.Now().Add(await.Patience); time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
		if missing = a.acknowledged(0, end, func(o *order) bool { return !o.received && !o.expendable }); missing == nil {
			break
		}
	}
	a.stop()
	assert.Len(d.t, missing, 0, "messages that the consumer has not received")
	a.mu.Lock()
	assert.Len(d.t, a.early, 0, "messages that came early")
	a.mu.Unlock()

	out, err := d.shell("wheelmq tail orders --last 100000" + patiently)
	assert.NoError(d.t, err, out)
	stored := lists.Tally(regexp.MustCompile(`sale-\d+`).FindAllString(out, -1), strings.Clone)
	assert.Len(d.t, a.acknowledged(0, end, func(o *order) bool { return stored[o.body] == 0 && !o.expendable }), 0, "messages that are lost")
	d.t.Logf("the ledger has %d acknowledged messages, of which %d are lost as announced",
		len(a.acknowledged(0, end, func(*order) bool { return true })), len(a.acknowledged(0, end, func(o *order) bool { return stored[o.body] == 0 })))
	maps.DeleteFunc(stored, func(_ string, times int) bool { return times == 1 })
	assert.Len(d.t, slices.Sorted(maps.Keys(stored)), 0, "messages that are in the topic twice")
	assert.Contains(d.t, d.run("wheelmq timers list --key order-4711"+patiently), "order-4711")
}
