// Any bytes as the order of `task run --data`, and as its sent files: what is accepted is written the same again, names
// no file outside the folder, and has a source.
#include <stdlib.h>
#include <string.h>

#include "node/steps/command_order.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static uint8_t bytes[1 << 17];
    struct command_order o = {.words = {(const uint8_t *)"a", 2},
                              .sent_count = 1,
                              .sent_names = {"folder"},
                              .sent_forms = {COMMAND_SENT_FOLDER}};
    struct slice sent[COMMAND_SENT_MAX];
    for (size_t i = 0; i < COMMAND_SENT_MAX; i++) sent[i] = (struct slice){data, size};
    struct writer source = writer_over(bytes, 4096), again = writer_over(bytes, sizeof bytes);
    command_order_source(&source, &o, sent);
    if (!command_order_read(sent[0], &o)) return 0;
    command_order_source(&source, &o, sent);
    command_order_write(&again, &o);
    if (again.size != size || memcmp(bytes, data, size) != 0) abort();
    for (uint32_t i = 0; i < o.sent_count; i++)
        if (strchr(o.sent_names[i], '/') || strcmp(o.sent_names[i], "..") == 0) abort();
    return 0;
}
