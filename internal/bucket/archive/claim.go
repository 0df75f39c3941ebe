package archive

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"github.com/wheelmq/wheelmq/clock"
)

// A refusal is why a store must not write to the bucket, with the ways out.
type refusal struct {
	why       string
	outranked int64 // if not 0, a store of this generation has replaced this one
}

func (r *refusal) Error() string { return r.why }

const newPrefix = "or give backupTo a new prefix"

func refuse(format string, args ...any) *refusal { return &refusal{why: fmt.Sprintf(format, args...)} }

// errFenced is the refusal of a running server that was replaced. It becomes a slave, which a new prefix does not undo.
var errFenced = refuse("a restored store or another site has replaced this store and writes its backup: " +
	"if that was a mistake, stop the other server and run wheelmq promote --force with the address of this one; " +
	"otherwise empty this store and start it as a slave")

var errBeside = refuse("another server is still writing this backup: stop that server, start this one without backupTo, " + newPrefix)

func refuseOtherStore() *refusal {
	return refuse("backupTo holds the backup of another store, or of a later master of this group: "+
		"if this broker group has lost its stores, stop it and restore that backup, %s", newPrefix)
}

// A claim is what a store would write, given the bucket's state.
type claim struct {
	link
	catalog *catalog
	top     writerName // the highest claim so far
}

// generation is the broker's, also if its role file was removed since the store last wrote.
func (u *Uploader) generation() int64 {
	return max(u.opts.Role.Generation(), u.savedState().Writer.generation())
}

// examine decides whether this store may continue the backup, and from where. It returns a *refusal if not.
func (u *Uploader) examine(ctx context.Context) (c *claim, err error) {
	o := u.opts
	claims, err := o.Archive.writers(ctx, claimsDir)
	if err != nil {
		return nil, err
	}
	c = new(claim)
	if c.catalog, err = o.Archive.catalog(ctx); err != nil {
		return nil, err
	}
	c.top = slices.Max(append(slices.Clone(claims), c.catalog.last()))
	if c.top.generation() > u.generation() {
		return nil, u.yieldToGeneration(ctx, c)
	}
	if err := u.yieldToClaims(ctx, claims, c.catalog.last()); err != nil {
		return nil, err
	}
	// An emptied bucket has lost the claim of this store's last writer, but may have taken more of its segments since.
	c.Writer = max(c.top, u.savedState().Writer).successor(u.generation())
	return c, u.continueHead(ctx, c)
}

// yieldToGeneration refuses a store of a lower generation. Only the group that has written the backup is replaced: a copy serves on.
func (u *Uploader) yieldToGeneration(ctx context.Context, c *claim) error {
	head, err := c.catalog.head(ctx)
	if err != nil && !errors.Is(err, ErrDamaged) && !errors.Is(err, errUnreadable) {
		return err
	}
	if head != nil && !u.inGroupOf(head) && !u.wasInGroupOf(head) {
		stopped, err := c.catalog.writers(ctx, stopsDir)
		if err != nil {
			return err
		}
		if !slices.Contains(stopped, u.savedState().Writer) {
			return refuseOtherStore()
		}
	}
	r := refuse("a restored store or another site has replaced this store and writes its backup: "+
		"empty the store and restore it, start it as a slave, %s", newPrefix)
	r.outranked = c.top.generation()
	return r
}

// claimant is the content of a claim.
type claimant struct {
	RoleEpoch int64 `json:"roleEpoch"`
}

// yieldToClaims keeps a replaced master from overtaking its successor between the claim and the link of that.
func (u *Uploader) yieldToClaims(ctx context.Context, claims []writerName, linked writerName) error {
	for _, w := range claims {
		var other claimant
		if w <= linked || w.generation() != u.generation() {
			continue
		}
		if err := u.opts.Archive.getJSON(ctx, nameOf(claimsDir, w), &other); err != nil && !errors.Is(err, errUnreadable) {
			return err
		}
		if other.RoleEpoch > u.opts.Role.Epoch() {
			return refuse("a later master of this group has claimed backupTo: start this broker as its slave, %s", newPrefix)
		}
	}
	return nil
}

// continueHead completes the link of a claim from the bucket's highest link.
func (u *Uploader) continueHead(ctx context.Context, c *claim) (err error) {
	o, own := u.opts, u.savedState()
	c.link = link{
		Writer: c.Writer, Owner: own.Owner, TimeMs: clock.WallMillis(o.Clock), SilenceMs: max(silenceMs, 3*o.IntervalMs),
		StoreEpoch: o.Store.Epoch(), RoleEpoch: o.Role.Epoch(), BackupID: o.Role.BackupID(), Origin: o.Origin,
	}
	if c.Start, err = positionIn(o.Store, safeEnd(o.Store)); err != nil {
		return err
	}
	head, err := c.catalog.head(ctx)
	if errors.Is(err, errUnreadable) {
		return refuse("%v: use the encryption key and WheelMQ release that wrote the backup, %s", err, newPrefix)
	}
	if err == nil && head == nil && own.Writer == "" {
		return c.catalog.checkUnused(ctx)
	}
	if err != nil || head == nil {
		return err
	}
	c.FormerIDs = head.FormerIDs
	if !u.inGroupOf(head) {
		c.FormerIDs = append(c.FormerIDs, head.BackupID)
	}
	if r := own.Restored; r != nil && len(r.Before) > 0 && u.inGroupOf(head) && r.Generation > head.Writer.generation() {
		return u.linkTo(c, slices.Clone(r.Before), r.Position, true)
	}
	end, err := c.catalog.ending(ctx, head)
	if err != nil {
		return err
	}
	if err := u.mayFollow(ctx, own, head, end); err != nil {
		return err
	}
	if end.damage != nil {
		o.Log.WithError(end.damage).Error("the backup cannot be continued; taking a new snapshot")
	}
	return u.linkTo(c, append(head.Before, end.step), end.position, end.damage == nil && head.StoreEpoch == c.StoreEpoch)
}

// checkUnused refuses a backup that has lost all its links, because a new store's first cleaning would delete the rest.
func (c *catalog) checkUnused(ctx context.Context) error {
	err := c.checkLast(ctx)
	if errors.Is(err, ErrDamaged) {
		return refuse("%v: restore that object, %s", err, newPrefix)
	}
	return err
}

// inGroupOf tells a writer's replicas from the copies of its store, which share its log and count epochs of their own.
func (u *Uploader) inGroupOf(l *link) bool {
	return l.BackupID == "" || l.BackupID == u.opts.Role.BackupID()
}

func (u *Uploader) wasInGroupOf(l *link) bool {
	return slices.Contains(l.FormerIDs, u.opts.Role.BackupID())
}

// mayFollow returns a *refusal unless this store is that of the last writer, or its successor in a group.
func (u *Uploader) mayFollow(ctx context.Context, own state, head *link, end *ending) error {
	o := u.opts
	differs, err := end.position.differsFrom(o.Store)
	if err != nil {
		return err
	}
	// Brokers that began behind a RocketMQ master have epochs of their own.
	sameLog := head.StoreEpoch == o.Store.Epoch() || (!differs && end.LogEnd > o.Store.MinCommitLogOffset())
	outranks := u.generation() > head.Writer.generation()
	related := sameLog && (u.inGroupOf(head) || (outranks && u.wasInGroupOf(head)))
	later := outranks || o.Role.Epoch() > head.RoleEpoch
	// The epochs begin again when a group returns to its controllers. If the last writer comes back instead, its epoch wins.
	rejoined := end.closed && !differs && o.Role.HasReplicas() && o.Role.Epoch() < head.RoleEpoch
	outwaitRestart := false
	switch {
	case related && (later || rejoined):
		return nil
	case sameLog && later && own.Restored != nil && (outranks || !differs) && !u.hasSeenWriter(end):
		// This store was restored with a slave's settings, and promoted.
		outwaitRestart = true // a mere restart of the writer must not let a drill take over
	case sameLog && !related && own.Owner != head.Owner:
		return refuse("this broker has not followed a master that wrote backupTo: if the last such master is in this group, promote that one; " +
			"otherwise give backupTo a new prefix")
	case own.Owner != head.Owner:
		r := refuseOtherStore()
		if u.restored && related && head.RoleEpoch <= o.Role.Epoch() { // two restores have started at once
			r.outranked = u.generation() + 1
		}
		return r
	case differs:
		return refuse("this store is an old copy, and lacks messages that backupTo has: restore the backup into an empty store, %s", newPrefix)
	case !u.inGroupOf(head): // the role file is gone
	case own.Writer > head.Writer, own.Writer == head.Writer && (!end.idle || own.Segments >= end.Segments):
		return nil
	}
	// This is a copy of the writer's store, or that store has lost a part of its state.
	now, err := o.Archive.now(ctx)
	if err != nil {
		return err
	}
	if gone, err := o.Archive.silent(ctx, head, end, now, outwaitRestart); gone || err != nil {
		return err
	}
	return errBeside
}

// linkTo makes a claim continue its ancestors' segments at a position if it can. Otherwise its own begin at the log's end.
func (u *Uploader) linkTo(c *claim, before []step, at position, continues bool) error {
	s := u.opts.Store
	differs, err := at.differsFrom(s)
	if err != nil {
		return err
	}
	if last := &before[len(before)-1]; continues && !differs && at.LogEnd >= s.MinCommitLogOffset() {
		c.Start = at
	} else {
		last.Cut, last.LogEnd = true, min(last.LogEnd, c.Start.LogEnd)
	}
	// An ancestor matters while the bucket may have its snapshots or its log.
	oldestMs := c.TimeMs - u.opts.KeepMs - graceMs
	for len(before) > 1 && before[0].TimeMs < oldestMs && len(c.catalog.snapshots) > 0 && before[0].Writer < c.catalog.snapshots[0].writer {
		before = before[1:]
	}
	c.Before = before
	return nil
}

var errRival = errors.New("another server is claiming the backup at the same time")

// claim makes this store the writer; see the package comment.
func (u *Uploader) claim(ctx context.Context) (*claim, error) {
	a := u.opts.Archive
	if u.savedState().Owner == "" {
		if err := u.editState(func(s *state) { s.Owner = rand.Text() }); err != nil {
			return nil, err
		}
	}
	c, err := u.examine(ctx)
	if err != nil {
		return nil, err
	}
	if err := a.putJSON(ctx, nameOf(claimsDir, c.Writer), claimant{c.RoleEpoch}); err != nil {
		return nil, err
	}
	if _, err := a.awaitListed(ctx, claimsDir, nameOf(claimsDir, c.Writer)); err != nil {
		return nil, err
	}
	claims, err := a.writers(ctx, claimsDir)
	switch {
	case err != nil:
		return nil, err
	case !slices.Contains(claims, c.Writer):
		return nil, errUnlisted
	case slices.Max(claims) != c.Writer:
		return nil, errRival
	}
	claims = claims[:len(claims)-1]
	if err := u.yieldToClaims(ctx, claims, c.catalog.last()); err != nil {
		return nil, err
	}
	for _, lower := range claims {
		if lower >= c.catalog.last() { // that one has stopped those below itself
			if err := a.putJSON(ctx, nameOf(stopsDir, lower), lower); err != nil {
				return nil, err
			}
		}
	}
	if c.catalog, err = a.catalog(ctx); err != nil {
		return nil, err
	}
	if err := u.continueHead(ctx, c); err != nil {
		return nil, err
	}
	if len(c.Before) == 0 && u.savedState().Writer != "" {
		u.opts.Log.Warn("starting a new backup, because backupTo lacks the one that this store has written; " +
			"unless that is a new prefix, check that its disk is mounted")
	}
	// A state that cannot be saved only makes the next start ask whether this writer is silent.
	u.warnUnsaved(u.editState(func(s *state) { s.Writer, s.Segments = c.Writer, 0 }))
	if err := a.putJSON(ctx, nameOf(linksDir, c.Writer), &c.link); err != nil {
		return nil, err
	}
	u.forgetRestore()
	_, err = a.awaitListed(ctx, linksDir, nameOf(linksDir, c.Writer))
	return c, err
}
