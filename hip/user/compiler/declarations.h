// Outline of a preprocessed source: its declarations in namespaces and classes, each with the names that it declares.
// It knows brackets and some keywords but no types, so it also reads host code whose headers are missing.
#ifndef HIP_USER_COMPILER_DECLARATIONS_H
#define HIP_USER_COMPILER_DECLARATIONS_H

#include "hip/user/compiler/tokens.h"

enum declaration_kind {
    DECLARATION_VARIABLE,
    DECLARATION_FUNCTION,
    DECLARATION_TYPE,       // a class, an enum or an alias
    DECLARATION_NAMESPACE,  // or extern "C" { }
    DECLARATION_USING,      // using std::sqrt;
    DECLARATION_DIRECTIVE,  // using namespace std;
    DECLARATION_ASSERTION,
    DECLARATION_PRAGMA,
    DECLARATION_INSTANCE,  // template void k<float>(float *);
};

// Bits of a spelling's `declared`; members of classes don't count.
enum declared_as {
    DECLARED_USERS_FUNCTION = 1,  // these two outside of named namespaces
    DECLARED_USERS_OTHER = 2,
    DECLARED_NAMESPACE = 4,
    DECLARED_ANYHOW = 8,  // but by a `using`
};

struct declared_name {
    struct spelling *spelling;
    struct declared_name *next;
};

struct declaration {
    enum declaration_kind kind;
    uint32_t first, end;          // tokens
    uint32_t head_end;            // where a body or an initialiser begins, or `end`
    uint32_t parameters;          // the ( of a function's
    struct declared_name *names;  // a function has one
    struct spelling *qualifier;   // the A of A::f
    struct declaration *parent;   // a namespace or a class; or NULL
    struct declaration *previous;
    bool has_body, is_template, is_specialisation, is_ours;
    bool is_kernel;
    bool is_marked;    // for devices: by __device__ and its kin, or as a constant
    bool is_implicit;  // a function that is called without its name, such as an operator or a constructor
    bool is_kept;      // excerpt.c
};

// Returns the last one, and sets each token's `owner`.
struct declaration *declarations_read(struct tokens *t);
bool declaration_is_member(const struct declaration *d);
const char *declaration_scope(struct ir *m, const struct declaration *d);  // its namespaces, as "a::b::"

#endif
