// Lists of models and places in answers, as a hostile member writes them: what is read can be written, and is then read
// as the same.
#include <string.h>

#include "core/check.h"
#include "llm/node/serve/remote/model_offers.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct model_offers first, second;
    static uint8_t bytes[MODEL_OFFERS_BYTES];
    struct answer_place place;
    uint8_t again[ANSWER_PLACE_MAX];
    if (!model_offers_read((struct slice){data, size}, &first)) {
        const size_t written = model_offers_write(&first, bytes);
        check(!model_offers_read((struct slice){bytes, written}, &second) && second.count == first.count);
        for (uint32_t i = 0; i < first.count; i++) check(strcmp(first.items[i].name, second.items[i].name) == 0);
    }
    if (size && !answer_place_read((struct slice){data, size}, &place))
        check(answer_place_write(&place, again) == size && memcmp(again, data, size) == 0);
    return 0;
}
