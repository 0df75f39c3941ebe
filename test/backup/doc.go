// Package backup tests the continuous backup against a real S3 server, behind a proxy that injects faults.
// WHEELMQ_S3 chooses the server: garage, the default, or seaweedfs.
package backup
