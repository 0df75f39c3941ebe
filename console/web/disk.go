package web

import "github.com/wheelmq/wheelmq/internal/app/operations"

func loadDisk(r *request) (any, error) {
	return resultOf[operations.Disks](r, operations.ShowDisks, nil)
}
