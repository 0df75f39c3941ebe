package tasks

const MaxBytes, MinBytes = maxBytes, minBytes

var ErrBusy, PassTurn = errBusy, (*Group).passTurn
