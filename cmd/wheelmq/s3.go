package main

import _ "github.com/wheelmq/wheelmq/internal/bucket/s3" // only the command links the client, not programs that embed a server
