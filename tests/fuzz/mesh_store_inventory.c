// Any bytes as an inventory's records: each is refused, or decoded into what encodes to the same bytes.
#include <string.h>

#include "core/check.h"
#include "mesh/store/keep/inventory.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct reader r = reader_over(data, size);
    struct inventory_record record;
    for (size_t start = 0; inventory_record_read(&r, &record); start = r.at) {
        uint8_t again[INVENTORY_RECORD_MAX];
        struct writer w = writer_over(again, sizeof again);
        inventory_record_write(&w, &record);
        check(!w.overflowed && w.size == r.at - start && memcmp(again, data + start, w.size) == 0);
    }
    return 0;
}
