// A kernel's printf records, as a member returns them: any format with any values, and then any bytes.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "fuzz/input.h"
#include "hip/user/formats/printed.h"

enum { WORDS = 256, TEXT_WORDS = 8 };

// Returns the record's length in words.
static size_t add_record(struct reader *in, uint64_t *words)
{
    const uint32_t values = read_u8(in) % 8;
    const size_t length = MYCEL_PRINTED_HEAD + values + TEXT_WORDS;
    words[0] = (uint64_t)length << 32 | values;
    words[1] = read_u8(in);  // its thread
    words[2] = read_u8(in);  // the values that are strings
    for (uint32_t i = 0; i < values; i++) words[MYCEL_PRINTED_HEAD + i] = input_number(in, 0);
    struct slice text = input_bytes(in, 8 * TEXT_WORDS);
    if (!text.size) text = (struct slice){(const uint8_t *)"%3d%%", 5};
    memcpy(words + MYCEL_PRINTED_HEAD + values, text.data, text.size);
    return length;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint64_t made[WORDS] = {0};
    struct reader in = reader_over(data, size);
    size_t count = 0, text_size;
    for (int records = read_u8(&in) % 4 + 1; records > 0; records--) count += add_record(&in, made + count);
    count = input_spoil(&in, (uint8_t *)made, 8 * count, sizeof made) / 8;
    uint64_t *words = memcpy(malloc(8 * count + !count), made, 8 * count);  // so that ASan sees their end
    char *text;
    FILE *to = open_memstream(&text, &text_size);
    check(to && kernel_printed_write(to, words, count) == CORE_ERR_OK && fclose(to) == 0);
    check(size > 0 || strcmp(text, "  0%") == 0);
    free(text);
    free(words);
    return 0;
}
