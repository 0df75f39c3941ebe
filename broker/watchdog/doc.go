// Package watchdog (internal to WheelMQ) reports delayed messages that are overdue, in the log, the health check and
// the metrics.
//
// It polls each delivery service twice a second on a goroutine of its own, so it works even when the service is
// deadlocked. Health is degraded while a message is later than delayOverdueThreshold, and down when the service also
// makes no progress for 5 s (30 s if it gives a reason). After 60 s without a reason it asks for a restart.
package watchdog
