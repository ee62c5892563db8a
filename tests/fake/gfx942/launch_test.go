package main

import (
	"fmt"
	"strings"
	"testing"
)

func TestEnds(t *testing.T) {
	cases := []struct {
		code string
		kind uint64
		text string
	}{
		{"global_load_dword v0, v[12:13], off offset:8", messageFaulted, "memory access fault at 0x8, in test at 0x0"},
		{"s_load_dword s0, s[12:13], 0", messageFaulted, "memory access fault at 0x0"},
		{"v_mov_b32 v12, 0x2000; global_load_dword v0, v12, s[10:11]", messageDone, ""},
		{"v_mov_b32 v12, 0x1ffe; global_store_dword v12, v0, s[10:11]", messageFaulted, "fault at 0x7f0000003000"},
		{"scratch_load_dword v0, off, s12 offset:64", messageFaulted, "memory access fault"},
		{"global_atomic_add v[10:11], v0, off offset:2", messageFaulted, "misaligned atomic"},
		{"s_trap 2", messageFaulted, "s_trap 2"},
		{"s_endpgm; s_trap 2", messageDone, ""},
		{"s_mov_b64 exec, 0; global_load_dword v0, v[12:13], off", messageDone, ""},
		{"v_cubeid_f32 v0, v2, v4, v6", messageFailed, "unknown instruction v_cubeid_f32 (vop3a, opcode 452"},
		{"v_mov_b32_dpp v0, v2 row_shr:1", messageFailed, "unknown operand 250 of v_mov_b32"},
		{"v_add_f32 v0, v2, v4 mul:2", messageFailed, "unknown output modifier of v_add_f32"},
	}
	var snippets []string
	for _, c := range cases {
		snippets = append(snippets, c.code)
	}
	k := kernelOf(assemble(t, snippets...), defaultModes)
	for number, c := range cases {
		answer := answerOf(func() uint64 { return resultOf(runSnippet(k, number)) })
		if answer.kind != c.kind || !strings.Contains(string(answer.data), c.text) {
			t.Errorf("%s: %d, %s", c.code, answer.kind, answer.data)
		}
	}
}

// Each thread stores its packed ids, with those of its block added above them, at its place in the grid.
func TestAxesAndStores(t *testing.T) {
	k := kernelOf(assemble(t, `s_load_dwordx2 s[6:7], s[0:1], 0; v_and_b32 v1, 1023, v0; v_bfe_u32 v2, v0, 10, 10; v_bfe_u32 v3, v0, 20, 10;
		v_mad_u32_u24 v1, v2, 5, v1; v_mad_u32_u24 v1, v3, 20, v1; s_mul_i32 s5, s4, 3; s_add_u32 s5, s5, s3; s_lshl1_add_u32 s5, s5, s2;
		s_mul_i32 s8, s5, 80; v_add_lshl_u32 v1, v1, s8, 2; s_lshl_b32 s5, s5, 24; v_or_b32 v0, s5, v0; global_store_dword v1, v0, s[6:7]`), defaultModes)
	k.Properties, k.Resources2 = 1<<3, 2<<1|7<<7|2<<11
	h := testHost{}
	l := newLaunch(k, shape{[3]uint32{2, 3, 2}, [3]uint32{5, 4, 4}, 0}, little.AppendUint64(nil, testAddress), h)
	l.run()
	l.memory.writeBack()
	data, marks := h[testAddress][:pageSize], h[testAddress][pageSize:]
	for place := range uint32(12 * 80) {
		if got, want := little.Uint32(data[4*place:]), place%5|place/5%4<<10|place/20%4<<20|place/80<<24; got != want {
			t.Fatalf("place %d has %#x, not %#x", place, got, want)
		}
	}
	if len(h) != 1 || fmt.Sprint(marks[4*12*80-1:][:2]) != "[1 0]" {
		t.Errorf("other bytes than the written ones go back")
	}
}

// The first wave waits at the barrier, the second one spins until the third has written, and the third ends without it.
func TestWavesWaitForEachOther(t *testing.T) {
	k := kernelOf(assemble(t, `v_readfirstlane_b32 s2, v0; v_mov_b32 v1, 0; s_cmp_eq_u32 s2, 0; s_cbranch_scc1 first; s_cmp_eq_u32 s2, 64;
		s_cbranch_scc1 second; ds_write_b32 v1, v1; s_endpgm;
		second: ds_read_b32 v2, v1; v_cmp_ne_u32 vcc, 0, v2; s_cbranch_vccnz second; ds_write_b32 v1, v1 offset:4; s_barrier; s_endpgm;
		first: s_barrier; ds_read_b32 v2, v1 offset:4; v_cmp_eq_u32 vcc, 0, v2; s_cbranch_vccnz good; s_trap 2; good:`), defaultModes)
	newLaunch(k, shape{[3]uint32{2, 1, 1}, [3]uint32{192, 1, 1}, 0}, nil, testHost{}).run()
}
