// Package console_test drives the web console in Chromium.
package console_test

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/await"
	"github.com/wheelmq/wheelmq/internal/testing/require"
	"github.com/wheelmq/wheelmq/test/goclient"
)

// chromium is the browser that all tests share, or nil if there is none.
var chromium context.Context

func TestMain(m *testing.M) {
	goclient.Quiet()
	if path, err := exec.LookPath(cmp.Or(os.Getenv("WHEELMQ_CHROMIUM"), "chromium")); err == nil {
		allocator, stop := chromedp.NewExecAllocator(context.Background(), append(chromedp.DefaultExecAllocatorOptions[:],
			chromedp.ExecPath(path), chromedp.DisableGPU, chromedp.StartTimeout(patience),
			chromedp.Flag("no-sandbox", os.Geteuid() == 0), chromedp.Flag("accept-lang", "en"),
			// These features cost processor time at every navigation.
			chromedp.Flag("disable-features", "Translate,BackForwardCache,RenderDocument,SpareRendererForSitePerProcess,"+
				"WebUIOmniboxPopup,WebUIOmniboxAimPopup,InitialWebUI"),
			// The browser reaches nothing but the servers under test.
			chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true),
			chromedp.Flag("no-proxy-server", true), chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"),
		)...)
		defer stop()
		chromium, stop = chromedp.NewContext(allocator)
		defer stop()
	}
	m.Run()
}

// patience bounds one step in the browser.
var patience = await.Patience

// A tab starts without cookies, and fails its test at any entry in the browser's console.
type tab struct {
	t       *testing.T
	ctx     context.Context
	base    string
	refused atomic.Bool // the test expects 4xx answers, which the browser logs
	clicks  int         // steps that have led to another page
}

func newTab(t *testing.T, base string) *tab {
	t.Helper()
	if chromium == nil && os.Getenv("WHEELMQ_CHROMIUM") == "" {
		t.Skip("no chromium: run tools/install-deps.sh")
	} else if chromium == nil {
		t.Fatal("WHEELMQ_CHROMIUM names no program")
	}
	require.NoError(t, chromedp.Do(chromium))
	ctx, cancel := chromedp.NewContext(chromium)
	b := &tab{t: t, ctx: ctx, base: base}
	entries := chromedp.Console(ctx)
	var reader sync.WaitGroup
	reader.Go(func() {
		for entry, err := range entries {
			if err != nil {
				return
			}
			require.True(t, b.refused.Load(), entry)
			assert.Contains(t, entry.Text, "status of 4", entry)
		}
	})
	t.Cleanup(func() { cancel(); reader.Wait() })
	require.Value(chromedp.Call(ctx, network.ClearBrowserCookies, struct{}{}))(t)
	b.zone("UTC")
	b.display(1400, "light")
	return b
}

func run[T any](b *tab, action chromedp.Action[T]) T {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, patience)
	defer cancel()
	return require.Value(chromedp.Run(ctx, action))(b.t)
}

func (b *tab) zone(name string) {
	require.Value(chromedp.Call(b.ctx, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: name}))(b.t)
}

func (b *tab) display(width int64, scheme string) {
	run(b, chromedp.EmulateViewport(width, 800))
	_, err := chromedp.Call(b.ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}},
	})
	require.NoError(b.t, err)
}

func (b *tab) open(path string) *tab {
	b.t.Helper()
	run(b, chromedp.Navigate(b.base+path))
	return b
}

// until waits for a script to be true, also across a navigation.
func (b *tab) until(script string, args ...any) *tab {
	b.t.Helper()
	script = "document.readyState === 'complete' && !!(" + fmt.Sprintf(script, args...) + ")"
	for start := time.Now(); ; time.Sleep(20 * time.Millisecond) {
		ok, err := chromedp.Run(b.ctx, chromedp.Evaluate[bool](script))
		if ok {
			return b
		}
		if time.Since(start) > patience {
			b.t.Fatalf("%s: %v\n%.1500s", script, err, b.text())
		}
	}
}

func (b *tab) text() string {
	return run(b, chromedp.Evaluate[string](`document.querySelector('main').innerText`))
}

func (b *tab) sees(texts ...string) *tab {
	b.t.Helper()
	for _, text := range texts {
		b.until(`document.querySelector('main').innerText.includes(%q)`, text)
	}
	return b
}

// leaves runs a step that leads to another page, and waits for that page.
func (b *tab) leaves(step func()) *tab {
	b.t.Helper()
	b.until(`window.left = true`)
	b.clicks++
	step()
	return b.until(`!window.left`)
}

// press clicks the first visible button or link whose label begins with a text.
func (b *tab) press(label string) *tab {
	b.t.Helper()
	return b.leaves(func() {
		b.t.Helper()
		b.until(`[...document.querySelectorAll(':is(main, footer) :is(a, button:not(#live))')]
			.find((e) => e.checkVisibility() && e.innerText?.startsWith(%q)).click() ?? true`, label)
	})
}

func (b *tab) fill(name, value string) *tab {
	b.t.Helper()
	return b.until(`document.querySelector('main [name=%s]').value = %q`, name, value)
}

func (b *tab) keys(keys string) *tab {
	run(b, chromedp.KeyEvent(keys))
	return b
}

// enter types keys of which the last leads to another page.
func (b *tab) enter(keys string) *tab {
	b.t.Helper()
	return b.leaves(func() { b.keys(keys) })
}

// drag moves the mouse across an element, between two fractions of its width.
func (b *tab) drag(selector string, from, to float64) *tab {
	b.t.Helper()
	box := run(b, chromedp.Evaluate[map[string]float64](
		fmt.Sprintf(`document.querySelector(%q).getBoundingClientRect().toJSON()`, selector)))
	x1, x2, y := box["x"]+from*box["width"], box["x"]+to*box["width"], box["y"]+box["height"]/2
	return b.leaves(func() {
		run(b, chromedp.Steps(
			chromedp.MouseEvent(chromedp.MousePressed, x1, y, chromedp.ButtonLeft, chromedp.ClickCount(1)),
			chromedp.MouseEvent(chromedp.MouseMoved, x2, y, chromedp.ButtonLeft),
			chromedp.MouseEvent(chromedp.MouseReleased, x2, y, chromedp.ButtonLeft, chromedp.ClickCount(1)),
		))
	})
}

// photograph saves a screenshot if WHEELMQ_SCREENSHOTS names a directory.
func (b *tab) photograph(name string) {
	if dir := os.Getenv("WHEELMQ_SCREENSHOTS"); dir != "" {
		require.NoError(b.t, os.WriteFile(filepath.Join(dir, name+".png"), run(b, chromedp.CaptureScreenshot()), 0o644))
	}
}
