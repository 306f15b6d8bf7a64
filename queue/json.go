package queue

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
)

// jsonField has the payload, also in the libraries for Python and Node.
const jsonField = "data"

// JSON returns a message whose field "data" has v as JSON. The caller may add further fields.
func JSON(v any) (Fields, error) {
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(v); err != nil {
		return nil, err
	}
	return Fields{jsonField: strings.TrimSuffix(text.String(), "\n")}, nil
}

// AddJSON is [Queue.Add] for the message that [JSON] makes of v.
func (q *Queue) AddJSON(ctx context.Context, v any, options ...AddOption) (id string, err error) {
	fields, err := JSON(v)
	if err != nil {
		return "", q.addError(err)
	}
	return q.Add(ctx, fields, options...)
}

// JSON decodes the field "data" into the value that v points to. If the field is missing or does
// not fit, the error is [Permanent].
func (m *Message) JSON(v any) error { return decodeJSON(m.Fields, v) }

func decodeJSON(fields Fields, v any) error {
	text, ok := fields[jsonField]
	if !ok {
		return Permanent(errors.New("the field data is missing"))
	}
	err := json.Unmarshal([]byte(text), v)
	if _, noPointer := errors.AsType[*json.InvalidUnmarshalError](err); noPointer || err == nil {
		return err
	}
	return Permanent(fmt.Errorf("the field data is not the expected JSON: %w", err))
}

// Typed returns a handler that decodes each message with [Message.JSON], and then calls handle.
func Typed[T any](handle func(ctx context.Context, m *Message, payload T) error) Handler {
	return func(ctx context.Context, m *Message) error {
		var payload T
		if err := m.JSON(&payload); err != nil {
			return err
		}
		return handle(ctx, m, payload)
	}
}
