// Numbers on which a whole file's module, link.inc and the host's runtime agree. C and C++.
#ifndef HIP_USER_DEVICE_OPERATIONS_INC
#define HIP_USER_DEVICE_OPERATIONS_INC

enum {
    MYCEL_ATOMIC_ADD,
    MYCEL_ATOMIC_MIN,
    MYCEL_ATOMIC_UNSIGNED_MIN,
    MYCEL_ATOMIC_MAX,
    MYCEL_ATOMIC_UNSIGNED_MAX,
    MYCEL_ATOMIC_AND,
    MYCEL_ATOMIC_OR,
    MYCEL_ATOMIC_XOR,
    MYCEL_ATOMIC_SWAP,
    MYCEL_ATOMIC_SWAP_IF,
};

// What a launch prints, in words of 64 bits. A text ends with a NUL, and is padded to whole words.
//
//   buffer  the words that records have asked for, also those that didn't fit | records
//   record  its words << 32 | the number of values | the block << 32 | the thread | a bit for each value that is a
//           string | the values | the format | each of those strings
enum { MYCEL_PRINTED_BYTES = 8 << 20, MYCEL_PRINTED_HEAD = 3, MYCEL_PRINTED_TEXT_MAX = 4095 };

#endif
