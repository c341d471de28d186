package peerop

import "time"

// Duplicate is a mesh.Duplicate in a health report.
type Duplicate struct {
	Node    string        `json:"node"`
	Kept    string        `json:"kept"`
	Refused string        `json:"refused"`
	Ago     time.Duration `json:"ago"`
}

// Refusal counts the recent requests that one limit has refused. Ago is the age of the last.
type Refusal struct {
	Limit string        `json:"limit"`
	Count uint64        `json:"count"`
	Ago   time.Duration `json:"ago"`
}
