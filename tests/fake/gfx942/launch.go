// The dispatcher. Blocks run one after the other, and the waves of a block take turns. A wave is running, waiting at
// the barrier, or ended. The barrier opens when no wave is running: as on a card, it doesn't wait for one that has ended.
package main

import (
	"fmt"
	"slices"
)

const (
	turnLength    = 4096 // instructions, so that a wave can spin until another one writes
	sharedGranule = 512
	garbage       = 0xa5a5a5a5 // nobody may count on zeros
)

type shape struct {
	Blocks, Threads [3]uint32
	DynamicSize     uint32 // bytes of LDS behind the kernel's own
}

type launch struct {
	shape
	kernel                    *kernel
	memory                    deviceMemory
	arguments, packet, shared []byte
	executed, simulated       uint64 // instructions of waves: all, and those that MGPUSim computed
}

func newLaunch(k *kernel, s shape, arguments []byte, h host) *launch {
	l := &launch{shape: s, kernel: k, memory: deviceMemory{host: h, pages: map[uint64]*page{}}, packet: make([]byte, 64)}
	// Scalar loads are widened, so they may read a little beyond the arguments.
	l.arguments = append(arguments, make([]byte, -len(arguments)&63)...)
	l.shared = make([]byte, (k.SharedSize+s.DynamicSize+sharedGranule-1)/sharedGranule*sharedGranule)
	for axis, threads := range s.Threads {
		little.PutUint16(l.packet[4+2*axis:], uint16(threads))
		little.PutUint32(l.packet[12+4*axis:], threads*s.Blocks[axis])
	}
	return l
}

func (l *launch) run() {
	waves := make([]*wave, (l.Threads[0]*l.Threads[1]*l.Threads[2]+lanes-1)/lanes)
	for k := range waves {
		waves[k] = newWave(l)
	}
	for z := range l.Blocks[2] {
		for y := range l.Blocks[1] {
			for x := range l.Blocks[0] {
				spoil(l.shared)
				for k, w := range waves {
					w.startScalars([3]uint32{x, y, z})
					w.startVectors(uint32(k) * lanes)
				}
				runBlock(waves)
			}
		}
	}
}

func spoil(memory []byte) {
	for k := range memory {
		memory[k] = garbage & 0xff
	}
}

func runBlock(waves []*wave) {
	someAre := func(s state) bool { return slices.ContainsFunc(waves, func(w *wave) bool { return w.state == s }) }
	for someAre(running) || someAre(waiting) {
		opens := !someAre(running)
		for _, w := range waves {
			if opens && w.state == waiting {
				w.state = running
			}
			w.takeTurn()
		}
	}
}

// The descriptor chooses the values that a wave finds in its first scalar registers.
func (w *wave) startScalars(block [3]uint32) {
	k := w.kernel
	w.state, w.pc, w.indexed = running, k.entry, 0
	for r := range w.scalars {
		w.scalars[r] = garbage
	}
	next := 0
	for bit, value := range []uint64{1: packetWindow, 2: 0 /* the queue */, 3: argumentWindow, 4: 0 /* the launch's id */} {
		if field(k.Properties, bit, 1) != 0 {
			w.setPair(next, value)
			next += 2
		}
	}
	if field(k.Properties, 6, 1) != 0 {
		w.scalars[next] = k.PrivateSize
	}
	next = int(field(k.Resources2, 1, 5))
	for axis, id := range block {
		if field(k.Resources2, 7+axis, 1) != 0 {
			w.scalars[next] = id
			next++
		}
	}
}

func (w *wave) startVectors(firstThread uint32) {
	spoil(w.private)
	for r := range (field(w.kernel.Resources1, 0, 6) + 1) * 8 {
		for lane := range lanes {
			w.vectors[r][lane] = garbage
		}
	}
	width, height := w.Threads[0], w.Threads[1]
	count := min(lanes, width*height*w.Threads[2]-firstThread)
	w.setPair(exec, 1<<count-1)
	axes := int(field(w.kernel.Resources2, 11, 2)) + 1
	for lane := range count {
		t := firstThread + lane
		w.vectors[0][lane] = field(t%width|t/width%height<<10|t/width/height<<20, 0, 10*axes)
	}
}

func (w *wave) takeTurn() {
	var address uint64
	defer func() {
		if cause := recover(); cause != nil {
			text := fmt.Sprintf("%v, in %s at %#x of its code object", cause, w.kernel.name, address-imageWindow)
			if _, isFault := cause.(fault); isFault {
				panic(fault(text))
			}
			panic(text)
		}
	}()
	for count := 0; count < turnLength && w.state == running; count++ {
		address = w.pc
		in := w.kernel.instructionAt(address)
		if w.indexed != 0 && in.isVector {
			in = w.withIndex(*in)
		}
		w.pc += in.size
		w.executed++
		in.run(w, in)
	}
}
