package function

import (
	"errors"
	"unsafe"
)

// A string parameter becomes an address and a size.

//go:wasmimport starling_v1 read
func hostRead(target *byte)

//go:wasmimport starling_v1 host
func hostCall(op string, args *byte, size uint32) int32

//go:wasmimport starling_v1 result
func hostResult(data *byte, size uint32)

//go:wasmimport starling_v1 fail
func hostFail(text string)

//go:wasmexport starling_v1
func entry(nameSize, inputSize, contextSize uint32) {
	request := read(nameSize + inputSize + contextSize)
	output, err := handle(string(request[:nameSize]), request[nameSize:][:inputSize], request[nameSize+inputSize:])
	if err != nil {
		hostFail(err.Error())
		return
	}
	hostResult(unsafe.SliceData(output), uint32(len(output)))
}

func read(size uint32) []byte {
	data := make([]byte, size)
	if size > 0 {
		hostRead(&data[0])
	}
	return data
}

func callHost(op string, args []byte) ([]byte, error) {
	size := hostCall(op, unsafe.SliceData(args), uint32(len(args)))
	if size < 0 {
		return nil, errors.New(string(read(uint32(-1 - size))))
	}
	return read(uint32(size)), nil
}
