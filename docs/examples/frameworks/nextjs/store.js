import { embed } from 'synod';

export const openStore = () => embed({ id: 'n1', directory: 'data/next' });
