/*
 * session_user.h
 *	  Lets session_user be another role than that of the process.
 */
#ifndef RP_RIGHTS_SESSION_USER_H
#define RP_RIGHTS_SESSION_USER_H

#include "postgres.h"

#include "access/transam.h"

/* An OID that no role has. It has only the privileges of PUBLIC. */
#define RP_NO_ROLE ((Oid) (FirstNormalObjectId - 1))

/* A value of session_user and is_superuser. */
typedef struct RpSessionUser
{
	Oid role; /* InvalidOid: the user of the process */
	bool is_superuser;
} RpSessionUser;

/* Return the role that is assumed now. */
RpSessionUser rp_session_user_assumed(void);
/* Let session_user be a role. The current user stays. Must be called in a transaction. */
void rp_session_user_assume(Oid role);
/*
 * Go back to a result of rp_session_user_assumed(). This reads no catalog, so an abort can call it.
 */
void rp_session_user_restore(RpSessionUser before);

/*
 * Call this when a transaction ends. With `keep`, an assumed role stays for the next transaction.
 */
void rp_session_user_end(bool keep);
/*
 * Decide about a role that an earlier transaction has kept, before the first switch of this one. It
 * stays only if it is `owner`, and only if is_superuser is still right.
 */
void rp_session_user_recheck(Oid owner);

/*
 * Make a role the user of the process, also across transactions, and prevent SET from changing it.
 * InvalidOid means the bootstrap superuser.
 */
void rp_session_user_become(Oid role);

#endif /* RP_RIGHTS_SESSION_USER_H */
