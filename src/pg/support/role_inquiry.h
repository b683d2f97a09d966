/*
 * role_inquiry.h
 *	  Keeps code that runs as RP_PUBLIC_ONLY from asking about the current user.
 */
#ifndef RP_SUPPORT_ROLE_INQUIRY_H
#define RP_SUPPORT_ROLE_INQUIRY_H

#include "postgres.h"

/*
 * Return whether a function tells something about the current user, such as pg_has_role() with two
 * arguments. This reads no catalog.
 */
bool rp_is_role_inquiry(Oid function);
/* Note that the server has prepared a call of such a function, which it may keep. */
void rp_role_inquiry_note(void);
/* Make the server prepare all noted calls again before their next use, except in open cursors. */
void rp_role_inquiries_discard(void);

#endif /* RP_SUPPORT_ROLE_INQUIRY_H */
