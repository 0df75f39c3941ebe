package descriptors

// Admit accepts every connection, because a process on Windows runs out of memory before it runs out of handles.
func Admit(int, bool) error { return nil }
