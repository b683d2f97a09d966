/*
 * misread.h
 *	  Refuses to send a schema whose dump would be read back as something else.
 */
#ifndef RP_TRANSFER_MISREAD_H
#define RP_TRANSFER_MISREAD_H

#include "postgres.h"

/* ERROR if a stored expression could add statements to the dump of this database. */
void rp_misread_fields_check(void);
/* ERROR if a stored expression would lose one of its operators when that dump is restored. */
void rp_misread_operators_check(void);

#endif /* RP_TRANSFER_MISREAD_H */
