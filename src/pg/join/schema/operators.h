/*
 * operators.h
 *	  Restores the comparisons for which pg_dump cannot name the operator.
 */
#ifndef RP_JOIN_SCHEMA_OPERATORS_H
#define RP_JOIN_SCHEMA_OPERATORS_H

#include "postgres.h"

#include "catalog/objectaccess.h"

#include "transfer/donor_session.h"

/* Below, `comparisons` is the sponsor's answer to P2P_COPY_COMPARISONS. */

/* Return the signatures of the operators that need an alias: char *, sorted, each once. */
List *rp_join_operators(const RpJoinRows *comparisons);

/*
 * Give an alias to each of these operators that exists, unless they have aliases already. With
 * until_build, the aliases are removed when the server begins to build an index.
 */
void rp_join_aliases_add(const List *operators, bool until_build);
/* Remove the aliases. Call this before operators are created, and before the commit. */
void rp_join_aliases_remove(void);
/* Call this at the end, also after an ERROR. The abort then removes the aliases. */
void rp_join_aliases_forget(void);
/* Follow the creation of indexes. Called by our object access hook. */
void rp_join_aliases_access(ObjectAccessType access, Oid class_id, Oid object, int sub_id,
							void *arg);

/*
 * ERROR if an object here has other operators in these comparisons. is_complete: the whole dump has
 * run, so each object that needs an alias must exist.
 */
void rp_join_comparisons_check(const RpJoinRows *comparisons, bool is_complete);

#endif /* RP_JOIN_SCHEMA_OPERATORS_H */
