// Memory of a launch, the same on CPUs and GPUs: the one parameter of every image, and each argument's buffer for a
// range of blocks. A word has 64 bits. Any thread.
//
//   input          its bytes
//   sum, min, max  N integers of the parameter's type
//   fsum           N times: 34 words of the positive terms | 34 of the negative | flags. Bit 0 is worth 2^-1074
//   hits           their count | N | N values, ascending; all ones where there is none
//   out            K elements for each thread of the range; the kernel gets the address that thread 0's would have
//   arrays         all of their bytes, whatever the range (changes.h)
//
// Totals may go on over many ranges, in any order.
#ifndef HIP_USER_FORMATS_BUFFERS_H
#define HIP_USER_FORMATS_BUFFERS_H

#include "hip/user/formats/launch.h"

// A GPU's image has this one kernel. Its one parameter is a struct kernel_call, by value. Its grid is `count` x 1 x 1,
// its block block_x x (block_y * block_z) x 1, with the bundle's `dynamic_bytes`. A call whose `blocks` is 0 runs a
// helper instead of the kernel:
//
//   fill   copies each __constant__ argument to its variable; for one block
//   scan   if `over` is 0, too, for `first_block` blocks: compares two arrays, and sets a mark to 1 for each chunk that
//          differs. `values` are the array, the other or 0 for zeros, their words, log2 of a chunk's words, the marks
//   end    in place of the scan, if the kernel has running sums: adds their pairs to the elements (device/sums.inc).
//          `values` are the first element's address, its size, their number, and the address table in its usual place
//
// One launch may run several parts of an even cut that each have their own totals. Then `values[KERNEL_VALUE_PARTS]` is
// P | R << 32, and the value of each parameter that the bundle names as `tabled` is the address of a table of values.
// The launch's block x takes entry (x * P + R) / blocks, in 32 bits.
//
// An image that `takes_boxes` also runs a box of a grid with rows, so that no thread divides to find its block. The
// launch's grid is then the box, `first_block` is its first x, and `values[KERNEL_VALUE_ORIGIN]` its first y | z << 32.
// For the tables, x is a block's number in the grid less `first_block`. Launchers up to 1.3 know no boxes, and leave
// that value 0.
#define KERNEL_ENTRY "mycel_kernel"

struct kernel_call {
    uint32_t first_block;  // added to the device's blockIdx.x
    uint32_t blocks;       // of the whole grid
    uint64_t over;
    uint64_t values[KERNEL_PARAMETERS_MAX];  // numbers and addresses
    uint32_t grid[3], axes[3];               // blocks and threads along x, y and z; only an image with rows has these
};

enum {
    KERNEL_VALUE_PARTS = KERNEL_PARAMETERS_MAX - 1,
    // In a program's kernel, which has no parts: its address table (address_table.h). A CPU needs only its first word.
    KERNEL_VALUE_TABLE = KERNEL_VALUE_PARTS,
    KERNEL_VALUE_ORIGIN = KERNEL_VALUE_PARTS - 1,
    KERNEL_FSUM_WORDS = 2 * 34 + 1,
    KERNEL_FSUM_INFINITY = 1,  // flags
    KERNEL_FSUM_MINUS_INFINITY = 2,
    KERNEL_FSUM_NAN = 4,
};

// Bytes of an argument's buffer for `count` blocks; 0 for a number.
uint64_t kernel_buffer_size(const struct kernel_launch *l, uint32_t argument, uint32_t count);
// Makes a total neutral, or zeroes an `out` of `count` blocks. Leaves inputs and arrays alone.
void kernel_buffer_reset(const struct kernel_launch *l, uint32_t argument, uint32_t count, void *memory);
// The call for blocks from `first` on. `addresses`: each buffer's, on the device; an `out` begins with block `first`.
struct kernel_call kernel_call_of(const struct kernel_launch *l, uint32_t first, const uint64_t *addresses);
// Makes each NaN canonical in the `out` of these blocks. Returns its bytes without those of threads beyond `over`.
uint64_t kernel_out_finish(const struct kernel_launch *l, uint32_t argument, uint32_t first, uint32_t count,
                           void *memory);

bool kernel_nans_make_canonical(enum kernel_type type, void *numbers, uint64_t size);  // returns whether any changed

// Zeroed memory between guards that fault. It ends at the guard, so it is aligned as its size is. `shared`: with child
// processes. NULL: no memory.
void *kernel_memory_map(uint64_t size, bool shared);
void kernel_memory_populate(void *memory, uint64_t size);  // spares a fault for each page, where Linux can
bool kernel_memory_seal(void *memory, uint64_t size);      // makes it read-only
void kernel_memory_unmap(void *memory, uint64_t size);
// The same with guards that are wider by `reach` bytes.
void *kernel_memory_map_apart(uint64_t size, uint64_t reach, bool shared);
void kernel_memory_unmap_apart(void *memory, uint64_t size, uint64_t reach);
uint64_t kernel_memory_padding(uint64_t size);  // bytes of its first page that lie in front of it

#endif
