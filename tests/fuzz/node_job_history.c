// Lines of the job history. A valid one has plain texts and ordered times, and survives its codec.
#include <string.h>

#include "core/check.h"
#include "core/text.h"
#include "node/job/history_line.h"

static bool is_plain(const char *text)
{
    return !text[0] || text_is_plain(text, strlen(text));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint8_t first[HISTORY_LINE_BYTES_MAX], second[HISTORY_LINE_BYTES_MAX];
    struct writer w = writer_over(first, sizeof first), again = writer_over(second, sizeof second);
    struct history_line line;
    if (!history_line_read((struct slice){data, size}, &line)) return 0;
    check(is_plain(line.name) && is_plain(line.title) && line.started_ms <= line.ended_ms);
    check(line.claim.state < HISTORY_STATES && (line.percent <= 100 || line.percent == HISTORY_NO_PERCENT));
    history_line_write(&w, &line);
    check(!w.overflowed && history_line_read((struct slice){first, w.size}, &line));
    history_line_write(&again, &line);
    check(again.size == w.size && memcmp(first, second, w.size) == 0);
    return 0;
}
