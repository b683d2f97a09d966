/*
 * inlining.h
 *	  Decides whether the server may inline a superuser's SQL function in the code of a table.
 */
#ifndef RP_SUPPORT_INLINING_H
#define RP_SUPPORT_INLINING_H

#include "postgres.h"

/* Return whether an SQL function is one expression in which no other role can have code. */
bool rp_inlining_is_safe(Oid function);

#endif /* RP_SUPPORT_INLINING_H */
