/*
 * enum_values.h
 *	  Lets a transaction use the values that it has added to enums.
 */
#ifndef RP_SERVER_ENUM_VALUES_H
#define RP_SERVER_ENUM_VALUES_H

#include "postgres.h"

/* Allow the values that were added so far. See enum_values.c for what the caller must ensure. */
void rp_enum_values_allow(void);

#endif /* RP_SERVER_ENUM_VALUES_H */
