package pages

// Resident reports every page as resident, because Windows does not reveal what its file cache holds. Connections share
// no event loop there, so a read may wait for the disk.
func Resident([]byte) bool { return true }

// Fetch leaves the pages to be read when they are accessed.
func Fetch([]byte) {}
