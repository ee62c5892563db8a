// Launch of a user's kernel: its grid and its bound arguments. It is complete without the bundle, so a peer that only
// sums needs no more. Pure; any thread.
//
//   launch    u8 1 | u64 over | u16 block_x | u16 block_y | u8 arguments | each, in the order of the signature
//   argument  text name | u8 kind | u8 type | u64 value | of an input: 32 bytes, its object
#ifndef HIP_USER_LAUNCH_H
#define HIP_USER_LAUNCH_H

#include "core/hash.h"
#include "hip/user/bundle.h"

enum {
    KERNEL_TOTALS_MAX = 1 << 20,  // sums, minima and maxima of all arguments
    KERNEL_FSUMS_MAX = 1 << 16,
    KERNEL_HITS_MAX = 10000,
    KERNEL_LAUNCH_BYTES_MAX = 16 + KERNEL_PARAMETERS_MAX * (KERNEL_NAME_SIZE + 10 + CORE_HASH_SIZE),
};
#define KERNEL_BUFFER_MAX (UINT64_C(1) << 40)  // bytes of an input, or of an `out` over the whole grid

enum kernel_kind {  // `value` is:
    KERNEL_NUMBER,  // its bits, in the low bytes
    KERNEL_INPUT,   // its bytes
    KERNEL_SUM,     // N, here and below
    KERNEL_MIN,
    KERNEL_MAX,
    KERNEL_FSUM,
    KERNEL_HITS,
    KERNEL_OUT,  // elements for each thread
    KERNEL_KINDS,
};
extern const char *const kernel_kind_names[KERNEL_KINDS];  // "sum", "out"

struct kernel_argument {
    char name[KERNEL_NAME_SIZE];
    enum kernel_kind kind;
    enum kernel_type type;
    uint64_t value;
    struct core_hash object;  // an input's, for whoever sends it; zero after binding
};

struct kernel_launch {
    uint64_t over;  // threads; the last block is whole all the same
    uint32_t block_x, block_y;
    uint32_t count;
    struct kernel_argument arguments[KERNEL_PARAMETERS_MAX];
};

uint32_t kernel_launch_threads(const struct kernel_launch *l);  // of a block
uint32_t kernel_launch_blocks(const struct kernel_launch *l);   // of the grid

// Binds words such as "n=1000", "table=@t.npy" and "sums=sum:12". `files[i]` gets the name of argument i's file, within
// its word, or NULL; each such file then goes through kernel_input_take. USAGE, with `why`.
CORE_MUST_USE enum core_err kernel_launch_bind(struct kernel_launch *l, const struct kernel_signature *s, uint64_t over,
                                               const char *const *words, size_t count,
                                               const char *files[KERNEL_PARAMETERS_MAX], char why[KERNEL_WHY_SIZE]);
// Checks an input's file against the argument's type. `data` gets the end of `file`, without the header of a .npy. The
// argument's size is that, filled up with zeros to a multiple of `alignment` (usage.h): it ends at a guard page, and so
// begins where its size says. USAGE, with `why`.
CORE_MUST_USE enum core_err kernel_input_take(struct kernel_argument *a, const char *path, uint32_t alignment,
                                              struct slice file, struct slice *data, char why[KERNEL_WHY_SIZE]);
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
