// A holder's tally list, and a bundle's bin sets: valid ones, and then any bytes in either. Merging a valid list into
// itself keeps it valid, with the same elements.
#include "hip/arrays/common/tally.h"
#include "fuzz/input.h"
#include "unit/hip/arrays/kernel.h"

enum { SIZE = 256 };

static uint32_t find_terms(void *context, const uint8_t *element, uint32_t size, double terms[TALLY_TERMS_MAX])
{
    (void)context;
    terms[0] = 1e-30 * size;
    terms[1] = *element;
    return 2;
}

// NULL: its bin sets are refused.
static struct mycel_code *spoil_code(struct reader *in)
{
    static struct mycel_code *valid;
    static struct kernel_bundle b;
    uint8_t bins[3 * KERNEL_BIN_SET_SIZE];
    struct mycel_code *code = NULL;
    struct slice bytes;
    if (!valid) valid = make_code(TALLYING);
    b = valid->bundle;
    struct slice *image = &b.images[b.image_count - 1].code;
    memcpy(bins, image->data, image->size);
    *image = (struct slice){bins, input_spoil(in, bins, image->size, sizeof bins)};
    const bool is_read = !kernel_bundle_write(&b, &bytes) && !array_code_new(bytes, &code);
    free((void *)(uintptr_t)bytes.data);
    return is_read ? code : NULL;
}

static uint64_t count_entries(const struct writer *list)
{
    struct tally_reader reader = {reader_over(list->data, list->size), 0};
    uint64_t count = 0;
    for (struct tally_entry e; tally_next(&reader, &e);) count++;
    return count;
}

static void merge_spoiled(struct reader *in, struct array_operation *op)
{
    uint8_t copy[SIZE], bytes[32 * SIZE];
    struct writer own = {0}, taken = {0};
    tally_clear_copy(op, TO, memset(copy, 0, SIZE));
    for (uint32_t k = read_u8(in) % 16 + 1; k > 0; k--) copy[read_u8(in)] = (uint8_t)k;
    check(tally_collect(&own, op, TO, copy, find_terms, NULL) && own.size <= sizeof bytes);
    if (own.size) memcpy(bytes, own.data, own.size);
    const struct slice list = {bytes, input_spoil(in, bytes, own.size, sizeof bytes)};
    op->is_tallied = true;
    if (tally_append(&taken, op, list) && tally_is_valid(op, list)) {
        const uint64_t count = count_entries(&taken);
        check(tally_merge(&taken, list) && count_entries(&taken) == count);
        check(tally_merge(&own, list) && tally_is_valid(op, (struct slice){taken.data, taken.size}));
    }
    tally_free(&own);
    tally_free(&taken);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct mycel_array *from, *to;
    struct reader in = reader_over(data, size);
    struct array_operation *op = NULL;
    char why[KERNEL_WHY_SIZE];
    if (!to) from = array_new(SIZE, SIZE, 0, MEMORY_ADDRESS);
    if (!to) to = array_new(SIZE, SIZE, 0, MEMORY_ADDRESS);
    struct mycel_call call = {spoil_code(&in), {8, 1, 1}, 0, PARAMETERS, {[N].number = SIZE / 4}};
    call.values[FROM] = (struct mycel_value){MYCEL_VALUE_ARRAY, 0, from};
    call.values[TO] = (struct mycel_value){MYCEL_VALUE_ARRAY, 0, to};
    call.values[TOTAL].kind = MYCEL_VALUE_ARRAY;
    const bool has_tally = call.code && !array_launch_new(&call, &op, why) && op->tallies == 1u << TO;
    check(has_tally || size > 0);
    if (has_tally) merge_spoiled(&in, op);
    array_operation_free(op);
    array_code_release(call.code);
    return 0;
}
