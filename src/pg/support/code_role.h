/*
 * code_role.h
 *	  The role as which code of several owners runs.
 */
#ifndef RP_SUPPORT_CODE_ROLE_H
#define RP_SUPPORT_CODE_ROLE_H

#include "postgres.h"

#include "access/transam.h"

/* No role has this OID. So it has the privileges of PUBLIC only, and can own nothing. */
#define RP_PUBLIC_ONLY ((Oid) (FirstNormalObjectId - 1))

/* Return the one of two roles whose privileges the other one has, too; else RP_PUBLIC_ONLY. */
Oid rp_role_lesser(Oid a, Oid b);
/*
 * Return the role for rp_owner_begin() as which the server may read values for a table, and compute
 * its expressions. *has_parts: whether a change of a type or function can change the result. It may
 * be NULL.
 */
Oid rp_code_role(Oid table, bool *has_parts);

#endif /* RP_SUPPORT_CODE_ROLE_H */
