/**
 * Preloaded into a node so that it reaches each peer through a proxy of its own, although all members must be given the
 * same peer URLs. SYNOD_REDIRECTS is a JSON object that maps ports to the ports to connect to instead.
 */
import net from 'node:net';

const redirects = JSON.parse(process.env.SYNOD_REDIRECTS ?? '{}');
const { connect } = net;

net.connect = (options) => connect({ ...options, port: redirects[options.port] ?? options.port });
