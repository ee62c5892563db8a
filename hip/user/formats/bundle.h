// Bundle of a user's kernel: its source, its signature and its images, as one object. Blocks have the size that it was
// compiled for. Pure; any thread.
//
//   bundle     "MYCK" | u8 1 | signature | slice source | u8 images | each: text target, u8 flags, slice code
//   flags      1 is vectorised, 2 takes boxes. Releases up to 1.3 read this byte only for CPUs, as a truth
//   signature  text name | u16 block_x | u16 block_y | u8 has a wide index | u8 parameters | each parameter
//   parameter  text name | u8 type | u8 is a pointer | u8 is const | u8 has a default | u64 the default
//   text       u8 size | letters, digits, `_` and `-`
//
// What release 1.1 doesn't know of a signature is the code of a last image with the target "more", which it ignores:
//
//   more       u16 block_z | u8 has rows | u16 fields | each field | for each parameter: u8 is a symbol | u32 length |
//              u32 size | if that isn't 0: text record | u16 first field | u16 fields
//   field      text name | u32 offset | u32 count | u8 type | u8 is loose
//
// In front of that may stand an image with the target "reach", which releases before 1.3 ignore:
//
//   reach      u32 tabled | the program of reach.h
//
// In front of that stands one with the target "dynamic" if GPUs' images take their dynamic shared memory from a launch:
//
//   dynamic    u32 its bytes
#ifndef HIP_USER_FORMATS_BUNDLE_H
#define HIP_USER_FORMATS_BUNDLE_H

#include "core/bytes.h"
#include "core/error.h"

enum {
    KERNEL_NAME_SIZE = 64,
    KERNEL_PARAMETERS_MAX = 32,
    KERNEL_BLOCK_MAX = 1024,             // threads
    KERNEL_SHARED_MAX = 96 << 10,        // bytes of a block, with `extern __shared__`
    KERNEL_FIXED_SHARED_MAX = 48 << 10,  // without it. Every device has so many
    KERNEL_IMAGES_MAX = 36,
    KERNEL_SOURCE_MAX = 1 << 20,  // bytes
    KERNEL_IMAGE_MAX = 16 << 20,  // bytes
    KERNEL_WHY_SIZE = 320,
    KERNEL_FIELDS_MAX = 256,      // of all of a kernel's structs
    KERNEL_RECORD_MAX = 1 << 20,  // bytes of a struct
};

// clang-format off
enum kernel_type {
    KERNEL_OTHER,  // a struct, or void
    KERNEL_I8, KERNEL_I16, KERNEL_I32, KERNEL_I64, KERNEL_U8, KERNEL_U16, KERNEL_U32, KERNEL_U64,
    KERNEL_F32, KERNEL_F64, KERNEL_BOOL,
    KERNEL_FSUM_TYPE, KERNEL_HITS_TYPE,  // mycel_fsum and mycel_hits, behind a pointer only
    KERNEL_TYPES,
};
// clang-format on

struct kernel_type_facts {
    const char *name;   // on the command line: "u8", "f64"
    const char *c;      // in a kernel: "uint8_t", "double"
    const char *numpy;  // "u1", "f8"; "" for what is no number
    uint32_t size;      // bytes; 0 for what is no number
};
extern const struct kernel_type_facts kernel_types[KERNEL_TYPES];

// Member of a struct: one number, or an array of them. Inner structs are flattened.
struct kernel_field {
    char name[KERNEL_NAME_SIZE];
    uint32_t offset, count;
    enum kernel_type type;
    bool loose;  // a union or bit fields, taken as unsigned integers
};

struct kernel_parameter {
    char name[KERNEL_NAME_SIZE];
    enum kernel_type type;  // of a pointer: what it points to
    bool pointer, constant, has_default;
    uint64_t default_bits;
    bool symbol;      // it is a __constant__ variable that the host fills; these follow the real parameters
    uint32_t length;  // of a symbol: its elements
    // ---- of a struct ----
    uint32_t size;  // bytes; 0: it is none
    char record[KERNEL_NAME_SIZE];
    uint32_t first_field, field_count;  // by ascending offset. None: its members aren't only numbers
};

struct kernel_signature {
    char name[KERNEL_NAME_SIZE];
    uint32_t block_x, block_y, block_z;  // 0 stands for a block_z of 1
    bool rows;                           // its grid has two or three dimensions
    bool wide_index;                     // it uses mycel_index(), so it may have more than 2^32 threads
    uint32_t count;
    struct kernel_parameter parameters[KERNEL_PARAMETERS_MAX];
    uint32_t field_count;
    struct kernel_field fields[KERNEL_FIELDS_MAX];
};

struct kernel_image {
    char target[KERNEL_NAME_SIZE];  // a name of kernel_targets, or one that a later version knows
    bool vectorised;                // CPUs: a warp runs in vector registers
    struct slice code;              // CPUs: for cpu_image.h. NVIDIA: PTX with a final NUL. AMD: a code object
    bool takes_boxes;               // GPUs: a launch may have three axes (buffers.h)
};

struct kernel_bundle {
    struct kernel_signature signature;
    struct slice source;
    struct slice reach;      // empty: nothing is proven
    uint32_t tabled;         // a bit for each parameter whose value GPUs' images can take from a table (buffers.h)
    uint32_t dynamic_bytes;  // of shared memory, which each launch on a GPU must ask for
    uint32_t image_count;
    struct kernel_image images[KERNEL_IMAGES_MAX];
};

enum kernel_vendor { KERNEL_CPU, KERNEL_NVIDIA, KERNEL_AMD };

struct kernel_target {
    const char *name;  // "x86-64", "avx2", "avx512", "neon", "sm_75", "gfx1100"
    enum kernel_vendor vendor;
    uint32_t capability;  // NVIDIA's: the least that takes it, 75 for 7.5
};
enum { KERNEL_TARGETS = 26 };  // a set of targets is a mask with a bit for each row; rows are only ever appended
#define KERNEL_ALL_TARGETS ((UINT32_C(1) << KERNEL_TARGETS) - 1)
// These serve every device. The later rows are only compiled for cards that are known to be there.
#define KERNEL_BASE_TARGETS ((UINT32_C(1) << 24) - 1)
extern const struct kernel_target kernel_targets[KERNEL_TARGETS];
int kernel_target_find(const char *name);  // its row, or -1
uint32_t kernel_targets_of(enum kernel_vendor vendor);
uint32_t kernel_targets_up_to(uint32_t capability);  // those of NVIDIA's that such a card takes
// The best of these targets, as a mask; 0: there is none. That is the last row, but NVIDIA's highest capability.
uint32_t kernel_targets_best(uint32_t targets);

// Reads untrusted bytes; the slices of `b` point into them. MALFORMED, UNKNOWN_VERSION.
CORE_MUST_USE enum core_err kernel_bundle_read(struct kernel_bundle *b, struct slice bytes);
// Writes to memory that the caller frees. NO_MEMORY.
CORE_MUST_USE enum core_err kernel_bundle_write(const struct kernel_bundle *b, struct slice *bytes);
// The best image among these targets, or NULL.
const struct kernel_image *kernel_bundle_image(const struct kernel_bundle *b, uint32_t targets);
struct slice kernel_bundle_named(const struct kernel_bundle *b, const char *target);  // its code; empty: there is none

void kernel_name_write(struct writer *w, const char *name);
void kernel_name_read(struct reader *r, char name[KERNEL_NAME_SIZE]);  // fails the reader at a false one

#endif
