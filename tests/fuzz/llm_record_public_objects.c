// The decoders of a public run's objects. The input changes a valid one, or replaces it: that gives an error, or an
// object that encodes again to the same bytes. The first byte chooses the object, and its run's rules.
#include "core/check.h"
#include "fuzz/any_signature.h"
#include "fuzz/input.h"
#include "llm/jobs/train/model_spec.h"
#include "runs/train/public/guest.h"
#include "runs/train/public/public_report.h"
#include "runs/train/public/public_state.h"

enum object { MANIFEST, SEAL, OPENING, SEALS, OPENINGS, REPORT, REPORTS, STATE, SPEC, GUEST_RECORD, OBJECTS };
enum { ROOM = 1 << 16, STEWARDS = 4, HEIGHT = 8 };

static struct core_key keys[STEWARDS];
static struct public_manifest opener;

static void write_reports(struct writer *w, bool is_single)
{
    static uint8_t bytes[STEWARDS][PUBLIC_REPORT_LIMIT];
    static struct public_reports reports = {.count = STEWARDS - 1};
    static const struct public_motion newer[] = {
        {.kind = PUBLIC_SET_VOUCHES, .serial = 2, .vouches = {2, {{{{1}}, 7}, {{{2}}, 8}}}},
        {.kind = PUBLIC_SET_ROUNDS, .serial = 2, .value = 9},
        {.kind = PUBLIC_SET_DEADLINE, .serial = 2, .value = 900}};
    for (uint32_t i = 0; i < reports.count; i++) {
        struct writer one = writer_over(bytes[i], sizeof bytes[i]);
        reports.items[i] = (struct public_report){.run = opener.run,
                                                  .height = HEIGHT,
                                                  .held = 6,
                                                  .time_ms = 5,
                                                  .motion = {.kind = PUBLIC_GO_BACK, .serial = 2},
                                                  .rules = opener.rules,
                                                  .waiting = 3,
                                                  .result_count = 1,
                                                  .results = {{1, 0, {{{3}}, 2.5}}}};
        if (opener.rules) reports.items[i].motion = newer[i];
        public_report_encode(&one, &reports.items[i], &keys[i]);
        reports.items[i].bytes = (struct slice){bytes[i], one.size};
    }
    if (is_single)
        write_bytes(w, reports.items[0].bytes.data, reports.items[0].bytes.size);
    else
        public_reports_encode(w, &reports);
}

static void write_spec(struct writer *w)
{
    static struct public_spec spec = {.training = {.level = LEVEL_NOW,
                                                   .elements = 640,
                                                   .tensors = 2,
                                                   .rounds = 3,
                                                   .deadline_ms = 1000,
                                                   .val_windows = 1,
                                                   .member_count = 1,
                                                   .members = {{.id = {{0xf0}}, .weight = 1, .fresh = true}}}};
    struct core_hash run;
    *spec_model(&spec.training) = *config_preset(opener.rules ? "135m" : "small");
    spec.training.hyper = hyper_defaults();
    spec.training.hyper.carry_state = false;
    spec.training.hyper.residual_decay = 0;
    spec.training.hyper.muon_factor = spec.training.hyper.muon_beta = opener.rules ? 0.5f : 0;
    spec.training.kernel_spec = hip_spec_hash(HIP_PROFILE_REPRO_INT8);
    spec.training.has_base = model_spec_of(&spec.training)->is_blank = opener.rules;
    *spec_shards(&spec.training) = (struct data_shards){.count = opener.rules ? 9 : 0, .width = 4, .stride = 5};
    spec.rules = opener.rules;
    spec.copies = opener.rules ? 0 : 14;
    spec.stewards = opener.stewards;
    public_spec_plan_waits(&spec);
    public_spec_encode(w, &spec, keys, &run);
}

// Returns whether the bytes are a description, and then uses it as a peer does.
static bool read_spec(struct slice bytes)
{
    static struct public_spec spec;
    static struct public_manifest first;
    static uint8_t room[PUBLIC_MANIFEST_LIMIT];
    struct core_hash run;
    if (public_spec_decode(bytes, &spec, &run)) return false;
    struct writer w = writer_over(room, sizeof room);
    public_manifest_first(&first, &spec, &run);
    public_manifest_encode(&w, &first);
    check(!w.overflowed && !public_manifest_decode((struct slice){room, w.size}, &first));
    const uint32_t units = public_units(&spec, spec.training.rounds, spec.honest);
    check(public_unit_tokens(&spec) > 0 && public_wrong_chance(units, spec.honest) >= 0);
    check(spec.copies || spec.training.rounds * public_wrong_chance(units, spec.honest) < PUBLIC_WRONG_UNITS);
    return true;
}

// The record that a guest stores (guest.c): it has sealed in round 1.
static void write_guest_record(struct writer *w)
{
    write_u8(w, 1);
    write_hash(w, &opener.run);
    write_u64(w, 1);
    write_u64(w, 2);
    write_u8(w, 1);
    public_opening_write(w, &(struct public_opening){.guest = keys[0].id, .round = 1, .result = {{{3}}, 2.5}});
}

// Returns whether a guest that starts with this record opens a seal, once the stewards say that it may.
static bool restart_guest(struct slice stored)
{
    static struct outbox out;
    struct guest *g;
    const struct guest_options options = {.key = keys, .name = "anna", .stewards = opener.stewards, .stored = stored};
    const struct message notice = {.type = MESSAGE_GUEST_NOTICE,
                                   .guest_notice = {opener.run, .round = 1, .is_open = 1}};
    bool opens = false;
    check((out.effects || !outbox_open(&out, 256, ROOM)) && !guest_open(&g, &options));
    for (uint32_t i = 0; i < STEWARDS; i++) {
        guest_link_changed(g, &keys[i].id, true, 1, &out);
        check(!guest_message(g, &keys[i].id, &notice, 1, &out));
    }
    for (size_t i = 0; i < out.count; i++)
        opens |= out.effects[i].kind == EFFECT_SEND && out.effects[i].message.type == MESSAGE_GUEST_OPEN;
    outbox_reset(&out);
    guest_close(g);
    return opens;
}

static void write_valid(struct writer *w, enum object object)
{
    const struct public_result result = {{{3}}, 2.5};
    struct public_seal seals[] = {{.guest = {{1}}, .name = "anna"}, {.guest = {{2}}, .name = "b", .block = 7}};
    struct public_opening openings[] = {{.guest = {{1}}, .result = result},
                                        {.guest = {{1}}, .round = 1, .unit = 2, .result = result}};
    struct public_guest guests[] = {{.id = {{1}}, .name = "anna", .standing = PUBLIC_COUNTED, .credit = 9},
                                    {.id = {{2}}, .name = "b", .standing = PUBLIC_EXCLUDED, .excluded_ms = 4}};
    struct public_claim claims[] = {
        {.guest = {{1}}, .kind = PUBLIC_SEALED, .commitment = {{5}}},
        {.guest = {{1}}, .round = 1, .kind = PUBLIC_CONTESTING, .unit = 1, .result = result}};
    struct public_case cases[] = {{.round = 1, .unit = 1}, {.round = 1, .unit = 2, .is_challenge = true}};
    struct public_support supports[] = {{0, 1, {{1}}}, {0, 1, {{2}}}};
    const struct public_state state = {2, 2, 2, guests, claims, cases, opener.rules, 2, supports, {1, {{{{1}}, 7}}}};
    cases[1].is_check = opener.rules;
    if (object == SPEC) write_spec(w);
    if (object == GUEST_RECORD) write_guest_record(w);
    if (object == MANIFEST) public_manifest_encode(w, &opener);
    if (object == SEAL) public_seal_write(w, seals);
    if (object == OPENING) public_opening_write(w, openings);
    if (object == SEALS) public_list_encode(w, &(struct public_list){PUBLIC_SEALS, 2, .seals = seals});
    if (object == OPENINGS) public_list_encode(w, &(struct public_list){PUBLIC_OPENINGS, 2, .openings = openings});
    if (object == REPORT || object == REPORTS) write_reports(w, object == REPORT);
    if (object == STATE) public_state_encode(w, &state);
}

// False: the decoder refuses the bytes.
static bool recode(enum object object, struct slice bytes, struct writer *w)
{
    static struct public_manifest manifest;
    static struct public_reports reports;
    struct reader r = reader_over(bytes.data, bytes.size);
    struct public_seal seal;
    struct public_opening opening;
    struct public_list list = {0};
    struct public_state state = {0};
    struct core_hash roots[PUBLIC_STEWARDS_MAX];
    for (uint64_t height = 5; height <= HEIGHT; height++) (void)public_value_objects(bytes, height, roots);
    if (object == SEAL) public_seal_read(&r, &seal);
    if (object == OPENING) public_opening_read(&r, &opening);
    if (object == SEAL && reader_finished(&r)) public_seal_write(w, &seal);
    if (object == OPENING && reader_finished(&r)) public_opening_write(w, &opening);
    if (object == MANIFEST && !public_manifest_decode(bytes, &manifest)) public_manifest_encode(w, &manifest);
    if ((object == SEALS || object == OPENINGS) &&
        !public_list_decode(bytes, object == SEALS ? PUBLIC_SEALS : PUBLIC_OPENINGS, &list))
        public_list_encode(w, &list);
    if (object == REPORT && !public_report_decode(bytes, reports.items)) {
        const struct core_key signer = {.id = reports.items[0].steward};
        public_report_encode(w, reports.items, &signer);
    }
    if (object == REPORTS && !public_reports_decode(bytes, &opener, HEIGHT, &reports))
        public_reports_encode(w, &reports);
    if (object == STATE && !public_state_decode(bytes, &state)) {
        public_state_encode(w, &state);
        check(w->size <= public_state_size(&state));
    }
    public_list_free(&list);
    public_state_free(&state);
    return w->size > 0;
}

static void set_up(void)
{
    check(!sign_start());
    opener = (struct public_manifest){.run = {{1}},
                                      .round = 1,
                                      .previous = {{2}},
                                      .stewards.count = STEWARDS,
                                      .units = 3,
                                      .wrong_round = PUBLIC_NO_ROUND,
                                      .back_round = PUBLIC_NO_ROUND,
                                      .counted = 1,
                                      .results = {{{{3}}, 2.5}},
                                      .verdict_count = 1,
                                      .verdicts = {{0, 1, {{{3}}, 2.5}}},
                                      .step = {{4}},
                                      .model = {.trained = 1, .units = 1, .params = {{5}}, .tensors = 2},
                                      .state = {{6}},
                                      .rounds = 3,
                                      .deadline_ms = 1000,
                                      .is_vouched_only = true,
                                      .unchecked = 1};
    for (uint8_t i = 0; i < (uint8_t)STEWARDS; i++) opener.stewards.ids[i] = keys[i].id = (struct core_id){{0xf0, i}};
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static uint8_t valid[ROOM], again[ROOM];
    if (!opener.round) set_up();
    struct reader in = reader_over(data, size);
    const uint8_t first = read_u8(&in);
    const enum object object = first % OBJECTS;
    opener.rules = first / OBJECTS % 2;
    struct writer w = writer_over(valid, sizeof valid), out = writer_over(again, sizeof again);
    write_valid(&w, object);
    struct slice bytes = {data + in.at, size - in.at};
    if (first < 128) bytes = (struct slice){valid, input_spoil(&in, valid, w.size, sizeof valid)};
    bool (*const use)(struct slice) = object == SPEC ? read_spec : restart_guest;
    const bool is_accepted = object < SPEC ? recode(object, bytes, &out) : use(bytes);
    check(is_accepted || size > 1 || first >= 128);
    const size_t signature = object == REPORT ? CORE_SIG_SIZE : 0;
    if (is_accepted && object < SPEC && bytes.size < ROOM)
        check(out.size == bytes.size && memcmp(again, bytes.data, out.size - signature) == 0);
    return 0;
}
