module graveyar.dev/test/pause

go 1.27.0
