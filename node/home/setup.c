// Creates homes: `init` founds a mesh in a new home, `join` makes a home a member of an existing mesh.
#include "node/home/setup.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "core/check.h"
#include "mesh/identity/admission.h"
#include "mesh/identity/certificate.h"
#include "mesh/identity/charter.h"
#include "mesh/identity/heirs.h"
#include "mesh/identity/identity.h"
#include "mesh/identity/invitation.h"
#include "mesh/identity/mesh_title.h"
#include "node/clock.h"
#include "node/home/home.h"
#include "node/home/lock.h"
#include "node/net/address_hint.h"
#include "node/net/listener.h"
#include "node/node.h"
#include "node/own_machines.h"

enum { JOIN_TIMEOUT_MS = 30000, JOIN_AGAIN_S = 1, JOIN_LAST_MS = 2000 };

enum core_err setup_open(struct home *home, struct settings *s, const char *path, const char *name, const char *listen,
                         struct node_created *created, struct node_failure *why)
{
    *created = (struct node_created){0};
    *s = (struct settings){.form = SETTINGS_FORM};
    *home = (struct home){.lock = -1};
    if (name)
        snprintf(s->name, sizeof s->name, "%s", name);
    else
        settings_host_name(s->name);
    if (!charter_name_valid(name ? name : s->name)) {  // checks the complete name, not the part that fits
        node_failure_set(why, "use letters, digits and . _ -, at most 63, starting with a letter or digit",
                         "invalid peer name '%.80s'", name ? name : s->name);
        return CORE_ERR_USAGE;
    }
    struct address address;
    if (settings_listen(listen, "", &address)) {
        node_failure_set(why, "give HOST:PORT, such as 0.0.0.0:6173", "invalid listen address '%s'", listen);
        return CORE_ERR_USAGE;
    }
    if (!listen) created->port_taken = listener_move(&address);
    created->port = address.port;
    address_format(&address, s->listen);
    if (home_lock_elsewhere(path, why)) return CORE_ERR_EXISTS;
    enum core_err err = home_create(path);
    if (err == CORE_ERR_EXISTS) {
        const bool runs = home_holder(path) > 0;
        node_failure_set(why,
                         runs ? "`mycel status` shows its state; for another peer give another --home"
                              : "`mycel up` runs it; for another peer give another --home, or move this one away",
                         "a peer already %s in %s", runs ? "runs" : "exists", path);
        return err;
    }
    if (!err) err = home_open_new(home, path);
    if (!err && home_has(home, "key")) {  // another process was faster
        home_close(home);
        node_failure_set(why, "for another peer give another --home", "a peer already exists in %s", path);
        return CORE_ERR_EXISTS;
    }
    if (err)
        node_failure_set(why, "check the folder's owner, or give another --home", "cannot create the home %s: %s", path,
                         err == CORE_ERR_IO ? strerror(errno) : core_error_text(err));
    return err;
}

enum core_err setup_write(struct home *home, const struct settings *s, const struct core_key *key, struct slice charter,
                          struct slice certificate, struct node_failure *why)
{
    char path[HOME_PATH_SIZE + 256];
    home_file(home, "key", path);
    enum core_err err = home_write(home, "charter", charter);
    if (!err) err = home_write(home, "certificate", certificate);
    if (!err) err = settings_write(home, s);
    if (!err) err = identity_save(path, key);
    if (err) node_fail(why, err, "cannot write the home", "free some space or check the folder's permissions");
    return err;
}

// Unless the owner chooses otherwise, the first members admitted by the founder become its heirs.
static enum core_err write_heirs(const struct home *home, const struct charter *charter, const struct core_key *key,
                                 enum heirs_choice choice)
{
    const struct heirs_options options = {.charter = charter, .key = key, .day_ms = 1, .random = random_bytes};
    struct heirs *heirs = malloc(sizeof *heirs);
    uint8_t *bytes = malloc(HEIRS_SAVED_MAX);
    enum core_err err = heirs && bytes ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
    if (!err) {
        heirs_open(heirs, &options);
        heirs_name(heirs, choice, NULL, 0);
        err = home_write(home, "heirs", (struct slice){bytes, heirs_save(heirs, bytes)});
    }
    free(heirs);
    free(bytes);
    return err;
}

bool setup_read_member(const char *path, struct charter *charter, struct certificate *own, struct node_created *created)
{
    struct home home = {.lock = -1};
    uint8_t *bytes[2] = {NULL, NULL};
    size_t size[2];
    snprintf(home.path, sizeof home.path, "%s", path);
    const bool has_files = home_has(&home, "key") && !home_read(&home, "charter", CHARTER_MAX, &bytes[0], &size[0]) &&
                           !home_read(&home, "certificate", CERTIFICATE_MAX, &bytes[1], &size[1]);
    const bool member = has_files && !charter_decode((struct slice){bytes[0], size[0]}, charter) &&
                        !certificate_verify_own((struct slice){bytes[1], size[1]}, charter, (uint64_t)time(NULL), own);
    if (member) {
        *created = (struct node_created){.mesh = charter->id, .id = own->key, .before = true};
        created->runs = home_holder(path) > 0;
        mesh_title_decode(charter->name, created->name);
    }
    free(bytes[0]);
    free(bytes[1]);
    return member;
}

// For `init --if-needed`. CORE_ERR_NOT_FOUND: the home has no member; EXISTS: it has another than this `init` makes.
static enum core_err find_founder(const struct node_init_options *o, const char *name, struct node_created *created,
                                  struct node_failure *why)
{
    struct charter charter;
    struct certificate own;
    if (!setup_read_member(o->home, &charter, &own, created)) return CORE_ERR_NOT_FOUND;
    const char *differs = strcmp(charter.name, name) != 0                            ? "belongs to another mesh"
                          : !(own.roles & ROLE_FOUNDER)                              ? "didn't found its mesh"
                          : (charter.fault_model == FAULT_BYZANTINE) != o->byzantine ? "has another --fault-model"
                          : o->peer_name && strcmp(o->peer_name, own.name) != 0      ? "has another --name"
                                                                                     : NULL;
    if (!differs) return CORE_ERR_OK;
    node_failure_set(why, "for another peer give another --home, or move this one away",
                     "a peer already exists in %s, and %s", o->home, differs);
    return CORE_ERR_EXISTS;
}

enum core_err node_init(const struct node_init_options *o, struct node_created *created, struct node_failure *why)
{
    char name[CHARTER_NAME_MAX + 1];
    struct home home = {.lock = -1};
    struct settings s;
    enum core_err err = sign_start();
    if (err) return node_fail(why, err, "libsodium cannot be used", "reinstall it");
    if (!o->mesh_name || !mesh_title_encode(o->mesh_name, name)) {
        node_failure_set(why, "use a shorter one, on one line", "invalid mesh name '%.80s'",
                         o->mesh_name ? o->mesh_name : "");
        return CORE_ERR_USAGE;
    }
    err = o->if_needed ? find_founder(o, name, created, why) : CORE_ERR_NOT_FOUND;
    if (err != CORE_ERR_NOT_FOUND) return err;
    err = setup_open(&home, &s, o->home, o->peer_name, o->listen, created, why);
    if (err) return err;
    struct core_key key = sign_key_random();
    struct charter charter;
    uint8_t nonce[CHARTER_NONCE_SIZE], encoded[CHARTER_MAX], certificate[CERTIFICATE_MAX];
    size_t certificate_size = 0;
    random_bytes(nonce, sizeof nonce);
    uint64_t now_s = (uint64_t)time(NULL);
    err = o->cluster
              ? charter_create_cluster(&key, name, now_s, nonce, &charter)
              : charter_create(&key, name, o->byzantine ? FAULT_BYZANTINE : FAULT_TRUSTED, now_s, nonce, &charter);
    if (!err) {
        struct certificate what = {
            .mesh = charter.id, .key = key.id, .roles = ROLE_MEMBER | ROLE_SPONSOR | ROLE_FOUNDER, .issued_s = now_s};
        memcpy(what.name, s.name, sizeof what.name);
        err = certificate_issue(&charter, &key, (struct slice){0}, &what, certificate, &certificate_size);
    }
    if (err) {
        node_fail(why, err, "cannot make the charter and the first certificate", "this is a bug: please report it");
    } else {
        struct slice charter_bytes = {encoded, charter_encode(&charter, encoded)};
        err = write_heirs(&home, &charter, &key, o->no_heirs ? HEIRS_NONE : HEIRS_AUTO);
        if (err)
            node_fail(why, err, "cannot write the home", "free some space or check the folder's permissions");
        else
            err = setup_write(&home, &s, &key, charter_bytes, (struct slice){certificate, certificate_size}, why);
    }
    created->mesh = charter.id;
    created->id = key.id;
    identity_forget(&key, sizeof key);
    home_close(&home);
    return err;
}

static void report_address(void *context, const char *address, enum core_err err, const char *text)
{
    struct setup_report *r = context;
    r->tried++;
    if (!r->options->progress || (err && r->again)) return;
    char line[512];
    if (err)
        snprintf(line, sizeof line, "%s: %s", address, text && *text ? text : core_error_text(err));
    else
        snprintf(line, sizeof line, "%s: admitted", address);
    r->options->progress(r->options->context, line);
}

static const char *join_remedy(enum core_err err)
{
    switch (err) {
    case CORE_ERR_EXPIRED:
        return "ask a member for a new token (`mycel invite`); if this one is new, `date -u` is wrong here or there";
    case CORE_ERR_USED_UP:
    case CORE_ERR_REFUSED:
    case CORE_ERR_REVOKED:
    case CORE_ERR_NOT_FOUND: return "ask a member for a new token (`mycel invite`)";
    case CORE_ERR_MALFORMED:
    case CORE_ERR_TRUNCATED: return "copy the whole token, or ask for a new one (`mycel invite`)";
    case CORE_ERR_UNREACHABLE:
    case CORE_ERR_TIMED_OUT:
        return "check that the sponsor runs (`mycel status` there) and that its port is open to this machine";
    case CORE_ERR_WRONG_MESH: return "this home belongs to another mesh: give another --home";
    case CORE_ERR_UNKNOWN_VERSION:
        return "install the same release on both machines (`mycel version`), restart the sponsor if you upgraded it, "
               "and repeat this command";
    default: return "ask the sponsor to look at its log";
    }
}

// True: the addresses work only in the sponsor's network.
static bool all_private(const struct address_long_list *list)
{
    uint32_t i = 0;
    while (i < list->count && address_is_private(&list->items[i])) i++;
    return i == list->count;
}

// Adds as many as there is room for.
static void add_all(struct address_long_list *list, const struct address_long_list *more)
{
    for (uint32_t i = 0; i < more->count; i++)
        if (address_long_list_add(list, &more->items[i])) return;
}

// Writes the sponsor's addresses for the first start: first the one that answered, then the others. This machine's
// loopback is included only if the sponsor answered there. If another peer passed the request on, that one is dialled.
static void write_sponsor(uint8_t out[CORE_ID_SIZE + ADDRESS_LIST_BYTES], size_t *size, const struct invitation *token,
                          const struct admission_result *result)
{
    const bool passed = result->passed_address.port != 0;
    const struct address *answered = passed ? &result->passed_address : &result->address;
    struct address_list list = {.items = {*answered}, .count = 1};
    for (uint32_t i = 0; i < token->addresses.count && !passed; i++) {
        const struct address *a = &token->addresses.items[i];
        if (address_is_loopback(a) && !address_is_loopback(answered)) continue;
        if (address_list_add(&list, a)) break;
    }
    memcpy(out, passed ? result->passed_by.bytes : token->sponsor.bytes, CORE_ID_SIZE);
    *size = CORE_ID_SIZE + address_list_encode(&list, out + CORE_ID_SIZE);
}

// Addresses given by the user go before the token's; if there are too many, the token's last ones are dropped.
static enum core_err add_sponsors(const struct node_join_options *o, struct address_long_list *addresses,
                                  struct node_failure *why)
{
    struct address_long_list list = {0};
    for (uint32_t i = 0; i < o->sponsor_count; i++) {
        struct address a;
        enum core_err err = address_parse(o->sponsors[i], &a);
        if (!err && (a.port == 0 || address_is_any(&a))) err = CORE_ERR_USAGE;
        if (!err) err = address_long_list_add(&list, &a);
        if (err) {
            node_failure_set(why, "give HOST:PORT, 8 of them at most", "invalid sponsor address '%s'", o->sponsors[i]);
            return CORE_ERR_USAGE;
        }
    }
    add_all(&list, addresses);
    *addresses = list;
    return CORE_ERR_OK;
}

// Call it before the token is used.
static enum core_err try_port(const struct settings *s, struct node_failure *why)
{
    struct address a;
    enum core_err err = address_parse(s->listen, &a);
    if (!err) err = listener_try(&a);
    return err ? listener_failed(why, err, s->listen, a.port) : CORE_ERR_OK;
}

// Also reports a disk that can't be written before the token is used.
static enum core_err try_disk(const struct home *home, struct node_failure *why)
{
    enum { TRY_SIZE = 16384 };  // size of everything in a new home
    static const uint8_t bytes[TRY_SIZE];
    const enum core_err err = home_write(home, "try", (struct slice){bytes, sizeof bytes});
    home_remove(home, "try");
    return err ? node_fail(why, err, "cannot write the home", "free some space or check the folder's permissions")
               : CORE_ERR_OK;
}

// Is the home already a member of the token's mesh? Its peer may be running.
static bool is_member(const struct home *home, const struct invitation *token, struct node_created *created)
{
    struct charter charter;
    struct certificate own;
    return setup_read_member(home->path, &charter, &own, created) && hash_equal(&charter.id, &token->mesh);
}

// For a member that joins again: the user may want to change the listen address.
static enum core_err keep_listen(const struct node_join_options *o, struct node_failure *why)
{
    struct home home;
    struct settings s;
    struct address a;
    if (!o->listen) return CORE_ERR_OK;
    enum core_err err = settings_listen(o->listen, "", &a);
    if (err) {
        node_failure_set(why, "give HOST:PORT, such as 0.0.0.0:6173", "invalid listen address '%s'", o->listen);
        return CORE_ERR_USAGE;
    }
    err = home_open(&home, o->home);
    if (!err) err = settings_read(&home, &s);
    if (!err) {
        address_format(&a, s.listen);
        err = settings_write(&home, &s);
    }
    home_close(&home);
    return err ? node_fail(why, err, "cannot write to the home", "free some space, or check its permissions")
               : CORE_ERR_OK;
}

// A member takes only the sponsor's addresses from a token, which may be used up or expired.
static enum core_err join_again(const struct node_join_options *o, const struct home *home,
                                const struct invitation *token, const struct node_created *created,
                                struct node_failure *why)
{
    if (home_lock_elsewhere(home->path, why)) return CORE_ERR_EXISTS;
    const bool own = id_equal(&token->sponsor, &created->id);
    const enum core_err err =
        own ? CORE_ERR_OK : address_hint_write(home, &token->sponsor, &token->addresses, o->sponsor_count);
    if (err) return node_fail(why, err, "cannot write to the home", "free some space, or check its permissions");
    return created->runs ? CORE_ERR_OK : keep_listen(o, why);
}

// The index of the address that says most about the sponsor. An address of this machine counts only if all are such:
// tokens also have the sponsor's loopback.
static uint32_t best_address(const struct address_long_list *list, const struct admission_result *result)
{
    uint32_t best = 0;
    for (uint32_t i = 1; i < list->count; i++) {
        const bool local = address_is_local(&list->items[i]), best_local = address_is_local(&list->items[best]);
        if (local == best_local ? result->contact[i] > result->contact[best] : best_local) best = i;
    }
    return best;
}

// Names the cause of a failed admission, with its remedy.
static void explain_failure(struct node_failure *why, enum core_err err, const struct address_long_list *list,
                            const struct admission_result *result, uint32_t tried)
{
    char at[ADDRESS_TEXT_MAX] = "", cause[ADDRESS_TEXT_MAX + 128] = "";
    const char *remedy = join_remedy(err);
    if (list->count && (err == CORE_ERR_UNREACHABLE || err == CORE_ERR_TIMED_OUT)) {
        const uint32_t best = best_address(list, result);
        address_format(&list->items[best], at);
        if (result->contact[best] == ADMISSION_REFUSED) {
            snprintf(cause, sizeof cause, ": connection refused at %s, so no peer listens there", at);
            remedy = "start the sponsor (`mycel up --detach` there) and repeat this command, or add --wait 5m; if it "
                     "runs, that address "
                     "isn't its own: give the right one by --sponsor HOST:PORT";
        } else if (result->contact[best] == ADMISSION_CONNECTED) {
            snprintf(cause, sizeof cause, ": a program at %s takes connections, but doesn't answer as the sponsor", at);
            remedy = "run `mycel status` on the sponsor's machine; if it has another address or port, ask for a new "
                     "token, or give --sponsor HOST:PORT";
        } else if (all_private(list)) {
            snprintf(cause, sizeof cause, "; if it is in this network, its machine is off or its firewall is closed");
            remedy = "else its router blocks incoming connections. A machine with a public address helps:\n"
                     "1. `mycel init NAME` there\n"
                     "2. `mycel up --lend none --detach` there\n"
                     "3. `mycel invite --uses 2` there, then `mycel join TOKEN` at each home";
        }
    }
    node_failure_set(why, remedy, "not admitted (%u of %u addresses tried): %s%s", tried, list->count,
                     result->why[0] ? result->why : core_error_text(err), cause);
}

enum core_err setup_ask(struct admission_order *order, struct setup_report *r, struct admission_result *result)
{
    const uint64_t end_ms = node_clock_ms() + r->options->wait_s * 1000;
    order->timeout_ms = (int)(r->options->timeout_ms ? r->options->timeout_ms : JOIN_TIMEOUT_MS);
    order->report = report_address;
    order->context = r;
    for (;; r->again = true, r->tried = 0) {
        const enum core_err err = admission_join(order, result);
        const uint64_t now_ms = node_clock_ms();
        if ((err != CORE_ERR_UNREACHABLE && err != CORE_ERR_TIMED_OUT) || now_ms >= end_ms) return err;
        if (!r->again && r->options->progress)
            r->options->progress(r->options->context,
                                 order->stewards ? "Waiting for a steward." : "Waiting for the sponsor.");
        if (end_ms - now_ms + JOIN_LAST_MS < (uint64_t)order->timeout_ms)
            order->timeout_ms = (int)(end_ms - now_ms + JOIN_LAST_MS);
        nanosleep(&(struct timespec){.tv_sec = JOIN_AGAIN_S}, NULL);
    }
}

enum core_err node_join(const struct node_join_options *o, struct node_created *created, struct node_failure *why)
{
    struct invitation token;
    char reason[INVITATION_WHY_MAX] = "";
    enum core_err err = sign_start();
    if (err) return node_fail(why, err, "libsodium cannot be used", "reinstall it");
    err = invitation_decode(o->token, &token, reason);
    // Only by this machine's clock: the sponsor decides by its own clock, which the token's time comes from.
    const bool seems_over = !err && invitation_check(&token, (uint64_t)time(NULL), NULL, reason);
    if (err) {
        node_failure_set(why, join_remedy(err), "%s", *reason ? reason : core_error_text(err));
        return err;
    }
    err = add_sponsors(o, &token.addresses, why);
    if (err) return err;
    struct home home = {.lock = -1};
    struct settings s;
    snprintf(home.path, sizeof home.path, "%s", o->home);
    if (is_member(&home, &token, created)) return join_again(o, &home, &token, created, why);
    err = setup_open(&home, &s, o->home, o->peer_name, o->listen, created, why);
    s.ephemeral = token.ephemeral;
    if (!err) err = try_port(&s, why);
    if (!err) err = try_disk(&home, why);
    if (err) {
        home_close(&home);
        return err;
    }
    struct core_key key = sign_key_random();
    static struct admission_result result;
    struct setup_report context = {.options = o};
    struct admission_order order = {.token = &token, .key = &key, .name = s.name};
    err = setup_ask(&order, &context, &result);
    if (seems_over && (err == CORE_ERR_REFUSED || err == CORE_ERR_UNREACHABLE || err == CORE_ERR_TIMED_OUT)) {
        err = CORE_ERR_EXPIRED;
        snprintf(result.why, sizeof result.why, "%s", reason);
    }
    if (err)
        explain_failure(why, err, &token.addresses, &result, context.tried);
    else
        err = setup_write(&home, &s, &key, (struct slice){result.charter, result.charter_size},
                          (struct slice){result.certificate, result.certificate_size}, why);
    if (!err) {
        uint8_t sponsor[CORE_ID_SIZE + ADDRESS_LIST_BYTES];
        size_t size;
        write_sponsor(sponsor, &size, &token, &result);
        err = home_write(&home, "sponsor", (struct slice){sponsor, size});
        if (!err && o->mine) err = own_machines_begin(&home, &key, &token.mesh, &token.sponsor);
        if (err) node_fail(why, err, "cannot write the home", "free some space");
    }
    created->mesh = token.mesh;
    created->id = key.id;
    struct charter charter;
    if (!err && charter_decode((struct slice){result.charter, result.charter_size}, &charter) == CORE_ERR_OK)
        mesh_title_decode(charter.name, created->name);
    identity_forget(&key, sizeof key);
    home_close(&home);
    return err;
}
