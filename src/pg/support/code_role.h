/*
 * code_role.h
 *	  Chooses the role that runs the code of a table whose parts belong to several owners.
 */
#ifndef RP_SUPPORT_CODE_ROLE_H
#define RP_SUPPORT_CODE_ROLE_H

#include "postgres.h"

#include "access/transam.h"

/* No role has this OID. So it has the privileges of PUBLIC only, and can own nothing. */
#define RP_PUBLIC_ONLY ((Oid) (FirstNormalObjectId - 1))

/*
 * Return the less privileged of two roles: the role whose privileges the other role also has.
 * Returns RP_PUBLIC_ONLY if neither has the privileges of the other.
 */
Oid rp_role_lesser(Oid a, Oid b);
/*
 * Return the role to pass to rp_owner_begin() before the server parses values for a table, or
 * evaluates its expressions. Unless has_parts is NULL, *has_parts is set to whether a change of a
 * type or function can change the result.
 */
Oid rp_code_role(Oid table, bool *has_parts);

#endif /* RP_SUPPORT_CODE_ROLE_H */
