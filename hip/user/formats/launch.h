// Launch of a user's kernel: its grid and its bound arguments. It is complete without the bundle, so a peer that only
// sums needs no more. Pure; any thread.
//
//   launch    u8 1 | u64 over | u16 block_x | u16 block_y | u8 arguments | each, in the order of the signature
//   argument  text name | u8 kind | u8 type | u64 value | of an input: 32 bytes, its object
//
// A launch that release 1.1 can't run begins with 2 instead. It has u16 block_z | 3 x u32 axes behind block_y, and
// u32 record | u8 granule | u8 padding | u8 is adapted behind each value.
#ifndef HIP_USER_FORMATS_LAUNCH_H
#define HIP_USER_FORMATS_LAUNCH_H

#include "core/hash.h"
#include "hip/user/formats/bundle.h"

enum {
    KERNEL_TOTALS_MAX = 1 << 20,  // sums, minima and maxima of all arguments
    KERNEL_FSUMS_MAX = 1 << 16,
    KERNEL_HITS_MAX = 10000,
    KERNEL_LAUNCH_BYTES_MAX = 32 + KERNEL_PARAMETERS_MAX * (KERNEL_NAME_SIZE + 17 + CORE_HASH_SIZE),
    KERNEL_RANK_MAX = 8,
};
#define KERNEL_BUFFER_MAX (UINT64_C(1) << 40)  // bytes of an input, or of an `out` over the whole grid
#define KERNEL_ARRAY_MAX  (UINT64_C(1) << 37)  // bytes of an array that is written anywhere

enum kernel_kind {  // `value` is:
    KERNEL_NUMBER,  // its bits, in the low bytes
    KERNEL_INPUT,   // its bytes
    KERNEL_SUM,     // N, here and below
    KERNEL_MIN,
    KERNEL_MAX,
    KERNEL_FSUM,
    KERNEL_HITS,
    KERNEL_OUT,        // elements for each thread; a part has only those of its blocks
    KERNEL_SCATTERED,  // the same for an `out` that is written anywhere, as the next two are (changes.h)
    KERNEL_ARRAY,      // its bytes, which are zero at first
    KERNEL_INOUT,      // its bytes, which are given
    KERNEL_KINDS,
};
extern const char *const kernel_kind_names[KERNEL_KINDS];  // "sum", "out"

struct kernel_argument {
    char name[KERNEL_NAME_SIZE];
    enum kernel_kind kind;
    enum kernel_type type;
    uint64_t value;
    struct core_hash object;  // an input's, for whoever sends it; zero after binding
    // ---- of `out` and arrays. Structs whose members have one type count as numbers of that type ----
    uint32_t record;  // bytes of an element of the type KERNEL_OTHER ..
    uint8_t granule;  // .. and of its smallest field
    uint8_t padding;  // bytes at the end of `value` that only align the array
    bool adapted;     // its parameter is a struct by value, a __constant__, or points to another type
    // ---- only where it was bound ----
    bool listed;      // its bytes come from a list of numbers, not from a file
    bool as_records;  // it is saved with a record type
    uint32_t rank;
    uint64_t shape[KERNEL_RANK_MAX];  // as it is saved
};

struct kernel_launch {
    uint64_t over;                       // threads; the last block is whole all the same
    uint32_t block_x, block_y, block_z;  // 0 stands for a block_z of 1
    uint32_t axes[3];  // threads along x, y and z, whose product is `over`; zeros in a grid of one dimension
    uint32_t count;
    struct kernel_argument arguments[KERNEL_PARAMETERS_MAX];
};

uint32_t kernel_launch_threads(const struct kernel_launch *l);                      // of a block
uint32_t kernel_launch_blocks(const struct kernel_launch *l);                       // of the grid
uint64_t kernel_launch_blocks_along(const struct kernel_launch *l, uint32_t axis);  // x, y, z
bool kernel_launch_has_arrays(const struct kernel_launch *l);
bool kernel_launch_is_new(const struct kernel_launch *l);  // it needs the form that begins with 2

bool kernel_is_sent(const struct kernel_argument *a);   // every launcher gets its `value` bytes
bool kernel_is_total(const struct kernel_argument *a);  // sum, min, max, fsum, hits
bool kernel_is_array(const struct kernel_argument *a);  // parts return their changes
bool kernel_is_saved(const struct kernel_argument *a);  // `out` and arrays
uint32_t kernel_element_size(const struct kernel_argument *a);

// Whether a parameter of this type may have the kind.
bool kernel_kind_takes(enum kernel_kind kind, enum kernel_type type);
// Checks the grid and each argument's size. USAGE, with `why`.
CORE_MUST_USE enum core_err kernel_launch_check(const struct kernel_launch *l, char why[KERNEL_WHY_SIZE]);
// Fills `why`, and returns USAGE.
__attribute__((format(printf, 2, 3))) enum core_err kernel_refuse(char *why, const char *format, ...);

// Reads "1000", "1e9" or "0x10" exactly. False: it is no whole number of 64 bits.
bool kernel_whole_read(const char *text, uint64_t *number);
// Reads a number of this type. False: it isn't one, or doesn't fit.
bool kernel_number_read(const char *text, enum kernel_type type, uint64_t *bits);

void kernel_launch_write(struct writer *w, const struct kernel_launch *l);
// Reads untrusted bytes and checks all limits; the reader fails otherwise.
void kernel_launch_read(struct reader *r, struct kernel_launch *l);
// Whether a launch that was read is one of this kernel.
bool kernel_launch_fits(const struct kernel_launch *l, const struct kernel_signature *s);

#endif
