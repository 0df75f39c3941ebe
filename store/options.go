package store

import (
	"fmt"
	"net/netip"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/clock"
	"github.com/wheelmq/wheelmq/message"
	"github.com/wheelmq/wheelmq/store/region"
)

// Default sizes. The files are smaller than RocketMQ's; an existing store keeps its sizes.
const (
	DefaultCommitLogFileSize    = 64 << 20
	DefaultConsumeQueueFileSize = 30_000 * UnitSize
	DefaultMaxMessageSize       = 4 << 20
	DefaultMaxHashSlotNum       = 500_000
	DefaultMaxIndexNum          = 2_000_000
	// recordOverhead is the maximum size of a record without its body.
	recordOverhead = 64 << 10
)

// Options are a store's settings. Zero values take the defaults.
type Options struct {
	// Dir is the root of the store (commitlog, consumequeue, checkpoint …). With Memory it
	// is ignored.
	Dir    string
	Memory *region.Memory
	// MemoryUse, if set, returns the bytes that the process uses and may use. The store then rejects records before the limit.
	MemoryUse func() (used, limit int64)
	// FarBytes, if set, returns at least the size of the far timers, for MemoryUse. It is called with the append lock held.
	FarBytes func() int64
	// FS overrides Dir and Memory. The store does not lock it.
	FS region.FS
	// Wrap, if set, wraps the file system to inject faults. It does not affect locking.
	Wrap func(region.FS) region.FS

	CommitLogFileSize    int // mappedFileSizeCommitLog, bytes
	ConsumeQueueFileSize int // mappedFileSizeConsumeQueue, bytes; a multiple of 20
	MaxMessageSize       int // maxMessageSize, bytes of body
	MappedFiles          int // limit on mapped files, which may be passed by a quarter; 16,384
	SyncFlush            bool
	SyncFlushTimeoutMs   int64 // syncFlushTimeout: until a put gets FLUSH_DISK_TIMEOUT; 5,000
	FlushIntervalMs      int64 // flushIntervalCommitLog: between syncs of the log; 500
	FlushThoroughMs      int64 // flushCommitLogThoroughInterval: between checkpoints, which sync queues too; 10,000

	AppendPropCRC bool // enabledAppendPropCRC: new records get a checksum that also covers their header and properties
	VerifyPropCRC bool // forceVerifyPropCRC: a record that does not match its checksum is withheld
	// InheritPropCRC takes both settings from the store's last run. It is for tools that have no configuration.
	InheritPropCRC bool

	// ColdBytes bounds the memory of the old log that Load and ReadAhead have read; 64 MiB.
	ColdBytes int64

	MessageIndexDisabled bool      // messageIndexEnable=false: nothing more is indexed
	MaxHashSlotNum       int       // maxHashSlotNum: slots of an index file
	MaxIndexNum          int       // maxIndexNum: units of an index file, of which the first is never used
	MaxMsgsNumBatch      int       // maxMsgsNumBatch: records of one Query; 64
	Retention            Retention // the zero value takes DefaultRetention
	Pin                  Pinner    // may be nil
	// BeforeDelete, if set, may copy records before the log below an offset is deleted. An error prevents the
	// deletion. It must return soon after stop is closed.
	BeforeDelete func(below int64, stop <-chan struct{}) error
	// BeforeExpiry, if set, is called before retention takes the records of topics below log offsets from their queues.
	// setting is ByDisk, ByLogTime or ByTopicTime. After a failure the call is repeated.
	BeforeExpiry func(setting string, below func(topic string) int64)
	// InDoubt, if set, stops all retention while it returns true, even on a full disk.
	InDoubt func() bool
	// OnRulesSaved, if set, is called after each write of RetentionFile. It must not change a rule.
	OnRulesSaved func()

	// Following opens the store as a replica: it takes its log from Append until Lead.
	Following bool
	// Virtual means that Clock is a *clock.Virtual. Open marks the store and restores the clock from it.
	Virtual   bool
	StoreHost netip.AddrPort // default for records without one
	Clock     clock.Clock    // for store timestamps and retention
	WireClock clock.Clock    // paces flushes and disk checks; nil: Clock
	TagsCode  TagsCoder
	// StoredTagsCode replaces TagsCode during recovery, where the store timestamp is known. It may be nil.
	StoredTagsCode func(*message.View) int64
	// Examine, if set, inspects the directory before the first write. An error fails Open.
	Examine func(region.FS) error
	// OnArrival is called outside the append lock after a record becomes readable. It must be fast. The package
	// comment lists the locks that may be held.
	OnArrival func(Arrival)
	// OnLightDeleted is called in the same way with the light queues that a record has deleted. It may be nil.
	OnLightDeleted func(names []string)
	// LightQueues, unless nil, makes Open build the light queues from the whole log and keep exactly these. Their bounds
	// only raise those of the log.
	LightQueues map[string]LightBounds
	// OnBroken, if set, is called once after a failed flush.
	OnBroken func(error)
	// OnStep, if set, receives a description of each step of Open.
	OnStep func(string)
	Log    logrus.FieldLogger
}

// setDefaults fills in zero values and validates the result.
func (o *Options) setDefaults() error {
	orElse(&o.CommitLogFileSize, DefaultCommitLogFileSize)
	orElse(&o.ConsumeQueueFileSize, DefaultConsumeQueueFileSize)
	orElse(&o.MaxMessageSize, DefaultMaxMessageSize)
	orElse(&o.MappedFiles, defaultMappedFiles)
	orElse(&o.ColdBytes, defaultColdBytes)
	orElse(&o.SyncFlushTimeoutMs, 5000)
	orElse(&o.FlushIntervalMs, 500)
	orElse(&o.FlushThoroughMs, 10_000)
	// The index scales down with small log files.
	orElse(&o.MaxIndexNum, min(DefaultMaxIndexNum, 4+o.CommitLogFileSize/(DefaultCommitLogFileSize/DefaultMaxIndexNum)))
	orElse(&o.MaxHashSlotNum, min(DefaultMaxHashSlotNum, o.MaxIndexNum/4))
	orElse(&o.MaxMsgsNumBatch, 64)
	o.ConsumeQueueFileSize -= o.ConsumeQueueFileSize % UnitSize
	if o.Retention.IntervalMs == 0 {
		keep := o.Retention.Keep
		o.Retention = DefaultRetention()
		o.Retention.Keep = keep
	}
	if o.WireClock == nil {
		o.WireClock = o.Clock
	}
	if o.StoredTagsCode == nil && o.TagsCode != nil {
		o.StoredTagsCode = func(v *message.View) int64 { return o.TagsCode(string(v.Topic), v.Properties) }
	}
	return o.validate()
}

// orElse replaces a zero value.
func orElse[T int | int64](value *T, fallback T) {
	if *value == 0 {
		*value = fallback
	}
}

func (o *Options) validateSizes() error {
	if !validIndexNums(o.MaxHashSlotNum, o.MaxIndexNum) {
		return fmt.Errorf("store: maxHashSlotNum %d and maxIndexNum %d: at least 1 and 2, and files below 2 GB",
			o.MaxHashSlotNum, o.MaxIndexNum)
	}
	if o.ConsumeQueueFileSize < UnitSize {
		return fmt.Errorf("store: mappedFileSizeConsumeQueue must be at least %d", UnitSize)
	}
	return nil
}

func (o *Options) validate() error {
	if err := o.validateSizes(); err != nil {
		return err
	}
	if o.Clock == nil || o.TagsCode == nil || o.Log == nil {
		return fmt.Errorf("store: Clock, TagsCode and Log are required")
	}
	if _, ok := o.Clock.(*clock.Virtual); o.Virtual && !ok {
		return fmt.Errorf("store: Virtual requires a virtual Clock, not a %T", o.Clock)
	}
	return nil
}
