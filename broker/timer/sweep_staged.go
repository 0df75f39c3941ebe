package timer

import (
	"cmp"
	"context"
	"slices"

	wheel "github.com/wheelmq/wheelmq/store/timer"
)

// sweepBatchBytes bounds the records that a sweep looks up in the stage at once. A sweep goes by log offset and the stage by due
// time, so each batch may scan its part of a run from the start.
const sweepBatchBytes = 16 << 20

// eachWithCopy visits the wanted entries of the snapshot in their order. It gives a cold near entry its staged copy as Record.
func (st *stretch) eachWithCopy(ctx context.Context, b *wheel.Browser, wants func(*wheel.Item) bool, visit func(int64, *wheel.Item) error) error {
	var batch []wheel.Item
	var batchSecond, bytes int64
	flush := func() error {
		items := batch
		batch, bytes = batch[:0], 0
		return st.visitBatch(ctx, batchSecond, items, visit)
	}
	staged, probe := st.stage.End(), st.probe()
	err := st.each(ctx, b, func(second int64, item *wheel.Item) error {
		if !wants(item) {
			return nil
		}
		near := item.Record == nil // a far record is valid only until the next entry
		if len(batch) > 0 && (second != batchSecond || !near || bytes >= sweepBatchBytes) {
			if err := flush(); err != nil {
				return err
			}
		}
		if len(batch) == 0 && (!near || item.LogOffset >= staged || probe.Holds(recordOffset(item), item.Size)) {
			return visit(second, item)
		}
		batch, batchSecond = append(batch, *item), second
		bytes += int64(item.Size)
		return nil
	})
	if err != nil || len(batch) == 0 {
		return err
	}
	return flush()
}

func (st *stretch) visitBatch(ctx context.Context, second int64, items []wheel.Item, visit func(int64, *wheel.Item) error) error {
	order := make([]int, len(items))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(i, j int) int {
		if items[i].Flags != 0 {
			return 0 // a batch has either cancels or messages
		}
		return cmp.Compare(items[i].Due, items[j].Due)
	})
	sorted := make([]wheel.Item, len(items))
	for n, i := range order {
		sorted[n] = items[i]
		sorted[n].LogOffset = recordOffset(&items[i])
	}
	st.copyStaged(second, sorted)
	for n, i := range order {
		items[i].Record = sorted[n].Record
	}
	for i := range items {
		if err := st.interruption(ctx); err != nil {
			return err
		}
		if err := visit(second, &items[i]); err != nil {
			return err
		}
	}
	return nil
}

// copyStaged sets each Record that is staged to a copy on the heap. A visit may take long, and the stage must be able to yield its space.
func (st *stretch) copyStaged(second int64, items []wheel.Item) {
	reader := st.stage.ReaderOn(second, !st.timeline.wall)
	defer reader.Close()
	reader.Find(items)
	for i := range items {
		items[i].Record = slices.Clone(items[i].Record)
	}
}
