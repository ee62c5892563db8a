// A damaged HOME/standings: the rows that are read can be written again, as the bytes that they came from.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/standings.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct standings s = {0};
    standings_read(&s, (struct slice){data, size});
    uint8_t *again = malloc(size + 1);
    struct writer w = writer_over(again, size);
    standings_write(&w, &s);
    check(!w.overflowed && w.size == (size_t)s.count * STANDING_ROW_SIZE && memcmp(again, data, w.size) == 0);
    for (uint32_t i = 0; i < s.count; i++)
        check(standing_group_size(standings_of(&s, &s.rows[i].member, s.rows[i].device), 500) <= 20);
    free(again);
    standings_close(&s);
    return 0;
}
