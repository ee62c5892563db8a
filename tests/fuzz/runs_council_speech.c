// A steward's proposal of each act from HONEST on, which the input changes: it is refused, or encodes again to the same
// bytes and has a list that reads to its end.
#include "core/check.h"
#include "core/mirrors.h"
#include "fuzz/input.h"
#include "runs/council/speech.h"

static void write_valid(struct writer *w, enum council_act act)
{
    static const char mirrors[] = "https://a.example/run http://b.example";
    uint8_t list[128];
    struct writer vouches = writer_over(list, sizeof list);
    council_vouch_write(&vouches, &(struct council_vouch){{{1}}, {(const uint8_t *)"anna", 4}});
    council_vouch_write(&vouches, &(struct council_vouch){.guest = {{2}}});
    struct council_proposal p = {.act = act, .lasts_ms = 60000, .value = 1000, .list = {list, vouches.size}};
    if (act == COUNCIL_MIRRORS) p.list = (struct slice){(const uint8_t *)mirrors, sizeof mirrors - 1};
    council_proposal_write(w, &p);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint8_t valid[STATEMENT_BODY], again[STATEMENT_BODY];
    struct reader in = reader_over(data, size);
    struct writer w = writer_over(valid, sizeof valid);
    struct council_proposal p;
    struct mirrors mirrors;
    write_valid(&w, COUNCIL_HONEST + read_u8(&in) % (COUNCIL_MIRRORS + 1 - COUNCIL_HONEST));
    const struct slice body = {valid, input_spoil(&in, valid, w.size, sizeof valid)};
    const enum core_err err = council_proposal_read(body, &p);
    check(!err || size > 1);
    if (err) return 0;
    w = writer_over(again, sizeof again);
    council_proposal_write(&w, &p);
    check(w.size == body.size && memcmp(again, valid, w.size) == 0);
    check(p.act != COUNCIL_MIRRORS || mirrors_read(p.list, &mirrors));
    struct reader list = reader_over(p.list.data, p.list.size);
    for (struct council_vouch vouch; p.act == COUNCIL_VOUCH && council_vouch_next(&list, &vouch);)
        check(vouch.owner.size <= COUNCIL_OWNER_MAX);
    check(p.act != COUNCIL_VOUCH || reader_finished(&list));
    return 0;
}
