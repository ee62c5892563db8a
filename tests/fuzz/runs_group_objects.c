// The decoders of a group's objects: any bytes give an error or an object that encodes again to the same bytes.
#include <string.h>

#include "core/check.h"
#include "runs/group/value.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static uint8_t again[LEDGER_VALUE_LIMIT];
    static struct group_epoch epoch;
    static bool started;
    if (!started && sign_start() != CORE_ERR_OK) return 0;
    started = true;
    if (size == 0) return 0;
    const struct slice bytes = {data + 1, size - 1};
    struct writer w = writer_over(again, sizeof again);
    struct group_spec spec;
    struct core_hash run;
    struct group_call call;
    struct group_head head;
    struct group_here here;
    uint64_t blob;
    bool sound = true;
    switch (data[0] % 5) {
    case 0:
        sound = group_epoch_read(bytes, &epoch);
        if (sound) group_epoch_write(&w, &epoch);
        break;
    case 1:
        sound = group_call_read(bytes, &call, &blob);
        if (sound) group_call_write(&w, &call, blob);
        break;
    case 2:
        sound = group_head_read(bytes, &head);
        if (sound) group_head_write(&w, &head);
        break;
    case 3:
        sound = group_here_read(bytes, &here);
        if (sound) group_here_write(&w, &here);
        break;
    default: (void)!group_spec_decode(bytes, &spec, &run); return 0;
    }
    if (sound) check(!w.overflowed && w.size == bytes.size && memcmp(again, bytes.data, w.size) == 0);
    return 0;
}
