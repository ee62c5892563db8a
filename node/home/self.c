#include "node/home/self.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/check.h"
#include "mesh/identity/identity.h"
#include "node/clock.h"
#include "node/home/cluster_state.h"
#include "node/home/lock.h"
#include "node/runtime.h"
#include "sched/rest.h"

static enum core_err read_roster(struct self *self, const struct home *home, struct node_failure *why)
{
    if (!charter_is_public(&self->charter)) return CORE_ERR_OK;
    enum core_err err = CORE_ERR_OK;
    if (home_has(home, "roster"))
        err = home_read(home, "roster", ROSTER_HISTORY_MAX, &self->roster_history, &self->roster_history_size);
    const struct slice history = {self->roster_history, self->roster_history_size};
    if (!err) err = roster_build(&self->revoked.roster, &self->charter, history);
    if (err) return node_fail(why, err, "cannot read the roster of stewards", "copy HOME/roster from a steward's home");
    if (self_is_guest(self) || roster_has(&self->revoked.roster, &self->key.id)) return CORE_ERR_OK;
    node_failure_set(why, "to train as a guest, run `mycel join LINK` with another --home",
                     "this peer is no steward any more: a quorum of stewards has replaced it");
    return CORE_ERR_REVOKED;
}

static enum core_err open_home(struct self *self, struct home *home, struct node_failure *why)
{
    enum core_err err = home_open(home, self->options->home);
    if (err == CORE_ERR_NOT_FOUND) {
        node_failure_set(why, "create one: `mycel init NAME`, or `mycel join TOKEN`", "no peer found in %s",
                         self->options->home);
        return err;
    }
    if (err == CORE_ERR_IN_USE && home_lock_elsewhere(self->options->home, why)) return err;
    if (err == CORE_ERR_IN_USE) {
        node_failure_set(why, "`mycel status` shows its state, `mycel down` stops it",
                         "the peer of %s is already running (process %d)", self->options->home,
                         home_holder(self->options->home));
        return err;
    }
    if (err) {
        node_failure_set(why, "check its owner and permissions", "cannot open the home %s: %s", self->options->home,
                         err == CORE_ERR_IO ? strerror(errno) : core_error_text(err));
        return err;
    }
    char path[HOME_PATH_SIZE + 256];
    home_file(home, "key", path);
    err = identity_load(path, &self->key);
    if (err == CORE_ERR_REFUSED) {
        node_failure_set(why, "`chmod 600` it if nobody can have read it; otherwise join again with a new home",
                         "the key file %s can be read by others, or is not yours", path);
        return err;
    }
    if (err)
        return node_fail(why, err, "cannot read the key", "restore it from a backup, or join again with a new home");
    if (home_has(home, "card") && !home_has(home, "charter")) {
        node_failure_set(why,
                         "found the mesh by `mycel init NAME --public --with CARD ..` with all stewards' cards; to "
                         "replace a steward, run `mycel join LINK` after the vote",
                         "%s has a steward's card, but no mesh yet", self->options->home);
        return CORE_ERR_NOT_FOUND;
    }
    uint8_t *bytes;
    size_t size;
    err = home_read(home, "charter", CHARTER_MAX, &bytes, &size);
    if (!err) err = charter_decode((struct slice){bytes, size}, &self->charter);
    free(bytes);
    if (err)
        return node_fail(why, err, "cannot read the charter",
                         "restore it from a backup, or join again with a new home");
    err = home_read(home, "certificate", CERTIFICATE_MAX, &self->certificate, &self->certificate_size);
    if (!err)
        err = certificate_verify_own((struct slice){self->certificate, self->certificate_size}, &self->charter,
                                     node_wall_s(), &self->own);
    if (!err && !id_equal(&self->own.key, &self->key.id)) err = CORE_ERR_VERIFY_FAILED;
    if (err)
        return node_fail(why, err, "this peer's certificate is invalid",
                         charter_is_cluster(&self->charter)
                             ? "`mycel up --cluster FILE` with a new cluster file renews it"
                             : "ask a member for a new invitation, and join again with a new home");
    err = settings_read(home, &self->settings);
    return err ? node_fail(why, err, "cannot read the settings", "restore HOME/settings") : CORE_ERR_OK;
}

static enum core_err write_settings(const struct self *self, const struct home *home, struct node_failure *why)
{
    const enum core_err err = settings_write(home, &self->settings);
    return err ? node_fail(why, err, "cannot write to the home", "free some space, or check its permissions")
               : CORE_ERR_OK;
}

// Stores `up --site`, so that the site stays the same after a restart without the option.
static enum core_err set_site(struct self *self, struct home *home, struct node_failure *why)
{
    const char *site = self->options->site;
    if (!site || !strcmp(site, self->settings.site)) return CORE_ERR_OK;
    if (*site && !settings_site_valid(site)) {
        node_failure_set(why, "use letters, digits and . _ -, at most 32, starting with a letter or digit",
                         "invalid site name '%s'", site);
        return CORE_ERR_USAGE;
    }
    snprintf(self->settings.site, sizeof self->settings.site, "%s", site);
    return write_settings(self, home, why);
}

// The same for `up --rest`; a value from mycel.conf applies only while it is there.
static enum core_err set_rest(struct self *self, struct home *home, struct node_failure *why)
{
    struct rest_rules rules;
    char wrong[REST_WHY_SIZE];
    const char *rest = self->options->rest;
    if (rest_rules_read(rest ? rest : self->settings.rest, &rules, wrong)) {
        node_failure_set(why, "give 'used', 'battery', hours such as 07:00-22:00, or 'never'", "--rest: %s", wrong);
        return CORE_ERR_USAGE;
    }
    if (!rest || !strcmp(rest, self->settings.rest)) return CORE_ERR_OK;
    snprintf(self->settings.rest, sizeof self->settings.rest, "%s", rest);
    return self->options->rest_kept ? write_settings(self, home, why) : CORE_ERR_OK;
}

// The mesh relies on founders and sponsors, and where members may lie, on the number of its voters.
static enum core_err set_ephemeral(struct self *self, struct home *home, struct node_failure *why)
{
    if (self->settings.ephemeral || !(self->options->ephemeral || certificate_is_ephemeral(&self->own)))
        return CORE_ERR_OK;
    if (self->charter.fault_model == FAULT_BYZANTINE) {
        node_failure_set(why, "leave out --ephemeral", "a mesh of --fault-model byzantine has no ephemeral members");
        return CORE_ERR_REFUSED;
    }
    if (self->own.roles & (ROLE_FOUNDER | ROLE_SPONSOR)) {
        node_failure_set(why, "leave out --ephemeral, or join with a token of `mycel invite --ephemeral`",
                         "a founder or sponsor can't be ephemeral");
        return CORE_ERR_REFUSED;
    }
    self->settings.ephemeral = true;
    return write_settings(self, home, why);
}

enum core_err self_listen_keep(struct self *self, const struct home *home, const struct address *listen,
                               struct node_failure *why)
{
    char text[ADDRESS_TEXT_MAX];
    address_format(listen, text);
    if (strcmp(text, self->settings.listen) == 0) return CORE_ERR_OK;
    memcpy(self->settings.listen, text, sizeof text);
    return write_settings(self, home, why);
}

void self_bulk_port_keep(struct self *self, struct runtime *rt, uint16_t port)
{
    self->bulk_port = self->settings.bulk_port = port;
    const enum core_err err = settings_write(&rt->home, &self->settings);
    if (err) runtime_disk_failed(rt, err, "settings");
}

void self_line_keep(struct self *self, struct runtime *rt, uint64_t line)
{
    enum { MOST = 999999999 };  // the limit in settings.c
    const uint32_t now = line < MOST ? (uint32_t)line : MOST, kept = self->settings.line;
    if (!now || (now / 2 < kept && kept / 2 < now)) return;
    self->settings.line = now;
    const enum core_err err = settings_write(&rt->home, &self->settings);
    if (err) runtime_disk_failed(rt, err, "settings");
}

static void read_u64_file(const struct home *home, const char *name, uint64_t *out)
{
    uint8_t *bytes;
    size_t size;
    *out = 0;
    if (home_read(home, name, 8, &bytes, &size)) return;
    struct reader r = reader_over(bytes, size);
    *out = read_u64(&r);
    free(bytes);
}

// Reads files that may be missing: the incarnation, open invitations, revocations, the sponsor.
static enum core_err read_rest(struct self *self, struct home *home, struct node_failure *why)
{
    uint8_t *bytes, raw[8];
    size_t size;
    read_u64_file(home, "incarnation", &self->incarnation);
    self->incarnation++;
    struct writer w = writer_over(raw, sizeof raw);
    write_u64(&w, self->incarnation);
    enum core_err err = home_write(home, "incarnation", (struct slice){raw, sizeof raw});
    if (err) return node_fail(why, err, "cannot write to the home", "free some space, or check its permissions");
    self->saved_incarnation = self->incarnation;
    if (home_read(home, "invitations", INVITATIONS_BYTES, &bytes, &size) == CORE_ERR_OK) {
        if (invitations_decode((struct slice){bytes, size}, &self->invitations))
            self->invitations = (struct invitations){0};
        free(bytes);
    }
    if (home_read(home, "revocations", sizeof self->revoked.keys, &bytes, &size) == CORE_ERR_OK) {
        self->revoked.count = (uint32_t)(size / sizeof *self->revoked.keys);
        memcpy(self->revoked.keys, bytes, self->revoked.count * sizeof *self->revoked.keys);
        free(bytes);
    }
    if (home_read(home, "sponsor", sizeof self->sponsor + ADDRESS_LIST_BYTES, &bytes, &size) == CORE_ERR_OK) {
        if (size > CORE_ID_SIZE) {
            memcpy(self->sponsor.bytes, bytes, CORE_ID_SIZE);
            self->sponsor_addresses_size = size - CORE_ID_SIZE;
            memcpy(self->sponsor_addresses, bytes + CORE_ID_SIZE, self->sponsor_addresses_size);
        }
        free(bytes);
    }
    self->rotation = cluster_state_rotation(home, &self->charter, &self->revoked, &self->rotation_size);
    self->host = settings_host_hash();
    return CORE_ERR_OK;
}

// Begins with the values that the home remembers from earlier commands.
static enum core_err write_flags(const struct self *self, const struct home *home, struct node_failure *why)
{
    const char *flags = self->options->flags;
    const struct settings *s = &self->settings;
    char head[sizeof *s + 64];
    if (!flags) return CORE_ERR_OK;
    const int size = snprintf(head, sizeof head, "%d\nlisten=%s\nsite=%s\nrest=%s\n", getpid(),
                              self->options->listen ? "" : s->listen, s->site, s->rest);
    const struct slice parts[] = {{(const uint8_t *)head, (size_t)size}, {(const uint8_t *)flags, strlen(flags)}};
    const enum core_err err = home_write_parts(home, "flags", parts, 2);
    return err ? node_fail(why, err, "cannot write to the home", "free some space, or check its permissions")
               : CORE_ERR_OK;
}

enum core_err self_open(struct self *self, struct home *home, struct node_failure *why)
{
    check(self->options);
    enum core_err err = open_home(self, home, why);
    if (!err) err = read_roster(self, home, why);
    if (!err) err = set_ephemeral(self, home, why);
    if (!err) err = set_site(self, home, why);
    if (!err) err = set_rest(self, home, why);
    if (!err) err = write_flags(self, home, why);
    return err ? err : read_rest(self, home, why);
}

enum core_err self_certificate_set(struct self *self, const struct home *home, struct slice certificate)
{
    uint8_t *bytes = malloc(certificate.size);
    if (!bytes) return CORE_ERR_NO_MEMORY;
    memcpy(bytes, certificate.data, certificate.size);
    struct certificate own;
    enum core_err err = certificate_decode((struct slice){bytes, certificate.size}, &own);
    if (!err) err = home_write(home, "certificate", certificate);
    if (err) {
        free(bytes);
        return err;
    }
    free(self->certificate);
    self->certificate = bytes;
    self->certificate_size = certificate.size;
    self->own = own;
    return CORE_ERR_OK;
}

void self_close(struct self *self)
{
    free(self->certificate);
    free(self->rotation);
    free(self->roster_history);
    identity_forget(&self->key, sizeof self->key);
}

enum core_err self_invitations_save(const struct self *self, const struct home *home)
{
    uint8_t *bytes = malloc(INVITATIONS_BYTES);
    if (!bytes) return CORE_ERR_NO_MEMORY;
    size_t size = invitations_encode(&self->invitations, bytes);
    enum core_err err = home_write(home, "invitations", (struct slice){bytes, size});
    free(bytes);
    return err;
}

bool self_is_guest(const struct self *self)
{
    return self->own.roles & ROLE_GUEST;
}

bool self_is_steward(const struct self *self)
{
    return self->own.roles & ROLE_STEWARD;
}

bool self_is_replaced(const struct self *self)
{
    return self_is_steward(self) && !roster_has(&self->revoked.roster, &self->key.id);
}

bool self_shows_load(const struct self *self)
{
    return self->options->shows_load || charter_is_cluster(&self->charter);
}
