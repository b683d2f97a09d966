/*
 * client.h
 *	  Local clients, which write rows and lock rows and tables. They wait without a timeout.
 */
#ifndef PARALLEL_CLIENT_H
#define PARALLEL_CLIENT_H

#include "state.h"

void client_step(Session *s);

#endif /* PARALLEL_CLIENT_H */
