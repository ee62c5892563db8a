#include "node/home/standings_file.h"

#include <stdlib.h>

#include "node/clock.h"
#include "node/control/names.h"
#include "node/doctor/checks.h"
#include "node/doctor/checks_text.h"
#include "node/runtime.h"

enum { SHOWN_S = 30 * 24 * 3600, WORK_BYTES_SHOWN = 4 };

static const char file_name[] = "standings";

void standings_file_restore(struct runtime *rt)
{
    uint8_t *bytes;
    size_t size;
    if (home_read(&rt->home, file_name, (size_t)STANDINGS_MAX * STANDING_ROW_SIZE, &bytes, &size)) return;
    standings_read(&rt->standings, (struct slice){bytes, size});
    free(bytes);
}

void standings_file_save(struct runtime *rt)
{
    const size_t size = (size_t)rt->standings.count * STANDING_ROW_SIZE;
    uint8_t *bytes = rt->standings.changed && !rt->disk.full ? malloc(size + 1) : NULL;
    if (!bytes) return;
    struct writer w = writer_over(bytes, size);
    standings_write(&w, &rt->standings);
    const enum core_err err = home_write(&rt->home, file_name, (struct slice){bytes, w.size});
    free(bytes);
    if (err)
        runtime_disk_failed(rt, err, file_name);
    else
        rt->standings.changed = false;
}

void standings_file_check(const struct runtime *rt, const struct peer *peer, const struct core_id *self,
                          struct checks *c)
{
    const uint64_t now_ms = node_wall_ms();
    for (uint32_t i = 0; i < rt->standings.count; i++) {
        const struct standing_row *row = &rt->standings.rows[i];
        const uint64_t age_s = now_ms > row->wrong_ms ? (now_ms - row->wrong_ms) / 1000 : 0;
        char name[64], maker[64], ago[CHECKS_SHORT], work[2 * WORK_BYTES_SHOWN + 1];
        if (!row->wrong_ms || age_s > SHOWN_S || !id_equal(&row->member, self)) continue;
        hex_encode(work, row->work.bytes, WORK_BYTES_SHOWN);
        checks_add(c, TROUBLE_DEVICE_OUTVOTED, member_name(peer, self, name), "device", row->device, "ago",
                   checks_span(ago, age_s), "work", work, "who", member_name(peer, &row->maker, maker), NULL);
    }
}
