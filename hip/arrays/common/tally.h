// Tally lists: the changes that some blocks have made to a launch's tallies (hip/user/analysis/bins.h), with an entry
// for each element that they have touched. Cores and holders merge them in any order, with the same bits. A list has
// the same form in memory and in messages:
//
//   entry   number: 32 * (its key - the last entry's key, or 0) + its enum kernel_reduction | value
//   key     1 + (operand << 48 | the element's offset in its array) / 4; keys ascend
//   value   of an integer: a number, with the sign in its lowest bit. Of a float: a number | so many f64, whose exact
//           sum it is
//
// Numbers are those of messages.h. Pure, but for memory; any thread.
#ifndef HIP_ARRAYS_COMMON_TALLY_H
#define HIP_ARRAYS_COMMON_TALLY_H

#include "hip/arrays/common/operation.h"

enum { TALLY_TERMS_MAX = 2100 };  // terms that don't overlap have at least one of a double's 2,098 places each

// ---- bin sets ----

// The offsets in an array from `begin` on, `step` apart, and below `end`.
struct tally_elements {
    uint64_t begin, end, step;
};

uint32_t tally_element_size(uint8_t reduction);
bool tally_is_real(uint8_t reduction);
uint64_t tally_neutral(uint8_t reduction);  // that of floats is -0, which keeps the sign of a zero
uint64_t tally_combine(uint8_t reduction, uint64_t a, uint64_t b);  // of integers
struct tally_elements tally_elements_of(const struct array_operation *op, const struct kernel_bin_set *set);
bool tally_has_reals(const struct array_operation *op, uint32_t operands);
// Gives the bin sets of a copy of the operand's array their neutral values. It must have only zeros.
void tally_clear_copy(const struct array_operation *op, uint32_t operand, uint8_t *bytes);

// ---- lists; each false means no memory ----

// Writes the doubles whose exact sum is the total behind a float of `size` bytes, and returns their number.
typedef uint32_t tally_find_terms(void *context, const uint8_t *element, uint32_t size, double terms[TALLY_TERMS_MAX]);
// Adds the changes in such a copy to the list, and makes its bin sets neutral again.
bool tally_collect(struct writer *list, const struct array_operation *op, uint32_t operand, uint8_t *bytes,
                   tally_find_terms *find_terms, void *context);
bool tally_merge(struct writer *list, struct slice other);  // which is valid
void tally_free(struct writer *list);

struct tally_entry {
    uint32_t operand;
    uint64_t offset;
    uint8_t reduction;
    uint64_t value;        // an integer, or the number of terms
    const uint8_t *terms;  // they aren't aligned
};

// A list may be read from any entry on, with the key of the one before.
struct tally_reader {
    struct reader r;
    uint64_t key;
};

bool tally_next(struct tally_reader *reader, struct tally_entry *entry);  // false: at its end, or it has failed
// Adds a piece of an untrusted list. False: also if the list grows beyond any that the launch could have.
bool tally_append(struct writer *list, const struct array_operation *op, struct slice piece);
bool tally_is_valid(const struct array_operation *op, struct slice list);  // an untrusted one

#endif
