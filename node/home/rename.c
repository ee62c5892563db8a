#include "node/home/rename.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "mesh/identity/admission.h"
#include "mesh/identity/identity.h"
#include "node/clock.h"
#include "node/home/cluster_state.h"
#include "node/home/lock.h"
#include "node/home/setup.h"

enum { ASK_TIMEOUT_MS = 30000 };

struct renaming {
    const struct rename_options *options;
    struct home home;
    struct charter charter;
    struct certificate own;
    struct core_key key;
    struct admission_result made;  // its `certificate` is the new one, whoever has signed it
    struct revocations revoked;
};

static enum core_err refuse_role(const struct renaming *r, struct node_failure *why)
{
    const bool is_sponsor = r->own.roles & ROLE_SPONSOR;
    node_failure_set(why,
                     is_sponsor ? "give the token of a founder's `mycel invite --role sponsor`"
                                : "give a token or a cluster file like the one that it joined with",
                     "this would change the peer's role as well as its name");
    return CORE_ERR_REFUSED;
}

static enum core_err ask_sponsor(struct renaming *r, struct node_failure *why)
{
    struct invitation token;
    char reason[INVITATION_WHY_MAX] = "";
    enum core_err err = invitation_decode(r->options->token, &token, reason);
    if (!err && !hash_equal(&token.mesh, &r->charter.id)) err = CORE_ERR_WRONG_MESH;
    const struct admission_order order = {
        .token = &token, .key = &r->key, .name = r->options->name, .timeout_ms = ASK_TIMEOUT_MS};
    if (!err) err = admission_join(&order, &r->made);
    if (err)
        node_failure_set(why, "ask a running member for a new token (`mycel invite`)", "the token wasn't accepted: %s",
                         reason[0]        ? reason
                         : r->made.why[0] ? r->made.why
                                          : core_error_text(err));
    return err;
}

static enum core_err certify(struct renaming *r, struct node_failure *why)
{
    const struct rename_options *o = r->options;
    struct certificate what = r->own;
    uint8_t *bytes = r->made.certificate;
    size_t *size = &r->made.certificate_size;
    enum core_err err;
    snprintf(what.name, sizeof what.name, "%s", o->name);
    what.issued_s = node_wall_s();
    if (charter_is_founder(&r->charter, &r->key.id)) {
        err = certificate_issue(&r->charter, &r->key, (struct slice){0}, &what, bytes, size);
    } else if (o->token) {
        return ask_sponsor(r, why);
    } else if (o->file) {
        err = cluster_file_enrol(o->file, &r->key.id, o->name, what.issued_s, bytes, size);
    } else {
        node_failure_set(why,
                         charter_is_cluster(&r->charter)
                             ? "add --cluster FILE"
                             : "run `mycel invite` on a member that may invite, and add --token TOKEN",
                         "a new name must be certified, as the first one was");
        return CORE_ERR_USAGE;
    }
    return err ? node_fail(why, err, "cannot certify the new name", "give the cluster's present file") : err;
}

static enum core_err check_certificate(struct renaming *r, struct slice bytes, struct node_failure *why)
{
    struct certificate made;
    size_t size;
    if (charter_is_cluster(&r->charter)) free(cluster_state_rotation(&r->home, &r->charter, &r->revoked, &size));
    enum core_err err = certificate_verify(bytes, &r->charter, &r->revoked, node_wall_s(), &made);
    if (!err && (!id_equal(&made.key, &r->key.id) || strcmp(made.name, r->options->name) != 0))
        err = CORE_ERR_VERIFY_FAILED;
    if (err) return node_fail(why, err, "the new certificate isn't valid", "give a present token or file of this mesh");
    return made.roles == r->own.roles ? CORE_ERR_OK : refuse_role(r, why);
}

// With the home's lock, unless the peer runs.
static enum core_err replace_name(struct renaming *r, bool runs, struct node_failure *why)
{
    char path[HOME_PATH_SIZE + 256];
    struct settings settings;
    home_file(&r->home, "key", path);
    enum core_err err = identity_load(path, &r->key);
    if (!err) err = settings_read(&r->home, &settings);
    if (err) return node_fail(why, err, "cannot read the peer's key and settings", "`mycel doctor` names the cause");
    err = certify(r, why);
    const struct slice certificate = {r->made.certificate, r->made.certificate_size};
    if (!err) err = check_certificate(r, certificate, why);
    if (err) return err;
    if (runs) return r->options->hand_over(r->options->home, certificate, why);
    snprintf(settings.name, sizeof settings.name, "%s", r->options->name);
    err = settings_write(&r->home, &settings);  // the certificate decides, so it comes last
    if (!err) err = home_write(&r->home, "certificate", certificate);
    return err ? node_fail(why, err, "cannot write to the home", "free some space, or check its permissions") : err;
}

static enum core_err rename_member(struct renaming *r, char before[CHARTER_NAME_MAX + 1], struct node_failure *why)
{
    const struct rename_options *o = r->options;
    struct node_created member;
    if (!setup_read_member(o->home, &r->charter, &r->own, &member)) {
        node_failure_set(why, "`mycel doctor` says more", "no member of a mesh found in %s", o->home);
        return CORE_ERR_NOT_FOUND;
    }
    memcpy(before, r->own.name, CHARTER_NAME_MAX + 1);
    if (strcmp(before, o->name) == 0) return CORE_ERR_OK;
    if (home_lock_elsewhere(o->home, why)) return CORE_ERR_IN_USE;
    const enum core_err err = home_open(&r->home, o->home);
    if (err && err != CORE_ERR_IN_USE) return node_fail(why, err, "cannot open the home", "check the folder's owner");
    return replace_name(r, err == CORE_ERR_IN_USE, why);
}

enum core_err home_rename(const struct rename_options *o, char before[CHARTER_NAME_MAX + 1], struct node_failure *why)
{
    if (!charter_name_valid(o->name)) {
        node_failure_set(why, "use letters, digits and . _ -, at most 63, starting with a letter or digit",
                         "invalid peer name '%.80s'", o->name);
        return CORE_ERR_USAGE;
    }
    enum core_err err = sign_start();
    struct renaming *r = err ? NULL : calloc(1, sizeof *r);
    if (!r) return node_fail(why, err ? err : CORE_ERR_NO_MEMORY, "cannot rename the peer", "free some memory");
    r->options = o;
    r->home.lock = -1;
    err = rename_member(r, before, why);
    home_close(&r->home);
    identity_forget(&r->key, sizeof r->key);
    free(r);
    return err;
}
