// A router between TUN devices that delays, drops and limits packets. Node cannot make such a device.
//
// The arguments name the devices. The n-th, from 0, leads to the IPv4 address that ends in n+1.
// The router prints a line when they exist. Each line of its input sets one direction:
//
//	FROM TO DELAY_MS LOSS BITS_PER_SECOND PACKET_BYTES_MAX
//
// LOSS is a share from 0 to 1. A rate or size of 0 means no limit. The router ends with its input.
package main

import (
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"os"
	"sync"
	"syscall"
	"time"
	"unsafe"
)

const (
	// A link with a limited rate drops a packet that would wait longer than this.
	queueMax = 200 * time.Millisecond
	// The packets that one direction can hold, queued or travelling.
	packetsMax = 1 << 16
	// The offset of the last byte of the destination in an IPv4 header.
	destinationAt = 19
)

type packet struct {
	bytes   []byte
	arrival time.Time
}

type direction struct {
	sync.Mutex
	delay               time.Duration
	loss, bitsPerSecond float64
	packetBytesMax      int
	// The time at which the last queued packet has left.
	freeAt  time.Time
	packets chan packet
}

func (d *direction) accept(bytes []byte) {
	d.Lock()
	defer d.Unlock()
	if d.packetBytesMax > 0 && len(bytes) > d.packetBytesMax {
		return
	}
	departure := time.Now()
	if d.bitsPerSecond > 0 {
		wait := max(0, d.freeAt.Sub(departure))
		if wait > queueMax {
			return
		}
		departure = departure.Add(wait + time.Duration(float64(8*len(bytes))/d.bitsPerSecond*float64(time.Second)))
		d.freeAt = departure
	}
	if rand.Float64() < d.loss {
		return
	}
	select {
	case d.packets <- packet{append([]byte(nil), bytes...), departure.Add(d.delay)}:
	default:
	}
}

func (d *direction) deliver(device *os.File) {
	for next := range d.packets {
		time.Sleep(time.Until(next.arrival))
		// A device that is not up yet refuses the packet, which is then lost.
		device.Write(next.bytes)
	}
}

func route(device *os.File, directions []direction) {
	buffer := make([]byte, 1<<16)
	for {
		length, err := device.Read(buffer)
		check("read a packet", err)
		if to := int(buffer[destinationAt]) - 1; buffer[0]>>4 == 4 && to >= 0 && to < len(directions) {
			directions[to].accept(buffer[:length])
		}
	}
}

func openDevice(name string) *os.File {
	descriptor, err := syscall.Open("/dev/net/tun", syscall.O_RDWR|syscall.O_NONBLOCK, 0)
	check("open /dev/net/tun", err)
	request := struct {
		name  [syscall.IFNAMSIZ]byte
		flags uint16
		_     [22]byte
	}{flags: syscall.IFF_TUN | syscall.IFF_NO_PI}
	copy(request.name[:], name)
	if _, _, errno := syscall.Syscall(syscall.SYS_IOCTL, uintptr(descriptor), syscall.TUNSETIFF, uintptr(unsafe.Pointer(&request))); errno != 0 {
		check("make the device "+name, errno)
	}
	return os.NewFile(uintptr(descriptor), name)
}

func check(what string, err error) {
	if err != nil {
		log.Fatalf("the router could not %s: %v", what, err)
	}
}

func main() {
	var devices []*os.File
	for _, name := range os.Args[1:] {
		devices = append(devices, openDevice(name))
	}
	directions := make([][]direction, len(devices))
	for from := range devices {
		directions[from] = make([]direction, len(devices))
		for to, device := range devices {
			directions[from][to].packets = make(chan packet, packetsMax)
			go directions[from][to].deliver(device)
		}
		go route(devices[from], directions[from])
	}
	fmt.Println("ready")
	for {
		var from, to, delayMs, packetBytesMax int
		var loss, bitsPerSecond float64
		_, err := fmt.Scanln(&from, &to, &delayMs, &loss, &bitsPerSecond, &packetBytesMax)
		if err == io.EOF {
			return
		}
		check("read its input", err)
		d := &directions[from][to]
		d.Lock()
		d.delay, d.loss, d.bitsPerSecond = time.Duration(delayMs)*time.Millisecond, loss, bitsPerSecond
		d.packetBytesMax = packetBytesMax
		d.Unlock()
	}
}
