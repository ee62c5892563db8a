// Any bytes as a pass's way, as its texts and as texts that are only read: refused, or read into what is written as the
// same bytes.
#include <string.h>

#include "core/check.h"
#include "llm/jobs/serve/pass.h"
#include "llm/jobs/serve/texts.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct pass_path path;
    struct pass_texts texts;
    uint8_t again[PASS_PATH_SIZE + PASS_TEXTS_SIZE];
    struct writer w = writer_over(again, sizeof again);
    if (pass_read_path(&path, (struct slice){data, size}) == CORE_ERR_OK) {
        pass_write_path(&w, &path);
        check(!w.overflowed && w.size == size && memcmp(again, data, size) == 0);
        check(path.count > 0 && path.parts[path.count - 1].end <= SERVE_LAYERS_MAX);
    }
    w = writer_over(again, sizeof again);
    if (pass_read_texts(&texts, (struct slice){data, size}) == CORE_ERR_OK) {
        pass_write_texts(&w, &texts);
        check(!w.overflowed && w.size == size && memcmp(again, data, size) == 0);
        check(texts.count > 0 && texts.count <= PASS_TEXTS_MAX && texts.rows > 0);
    }
    static uint32_t tokens[TEXTS_TOKENS_MAX];
    static uint8_t whole[TEXTS_SIZE_MAX];
    struct serve_text read[TEXTS_MAX];
    uint32_t count;
    w = writer_over(whole, sizeof whole);
    if (texts_read((struct slice){data, size}, read, &count, tokens) == CORE_ERR_OK) {
        texts_write(&w, read, count);
        check(!w.overflowed && w.size == size && memcmp(whole, data, size) == 0);
    }
    return 0;
}
