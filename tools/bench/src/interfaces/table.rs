//! The table of the measured costs.

/// The cost of one run.
#[derive(Debug, Clone, Copy)]
pub(super) struct Cost {
    pub(super) cpu_seconds: f64,
    pub(super) peak_mebibytes: f64,
}

#[derive(Debug, Default)]
pub(super) struct Table(Vec<Line>);

/// The costs of one interface, from the smallest input to the largest.
#[derive(Debug, Default)]
pub(super) struct Line {
    name: String,
    unit: &'static str,
    sizes: Vec<u32>,
    costs: Vec<Cost>,
    peer: String,
    peer_costs: Vec<Cost>,
}

impl Table {
    /// Adds a cost to the line of this name.
    pub(super) fn add(&mut self, name: &str, (size, unit): (u32, &'static str), cost: Cost) -> &mut Line {
        println!("{name}, {size} {unit}: {:.3} s", cost.cpu_seconds);
        let index = self.0.iter().position(|line| line.name == name).unwrap_or_else(|| {
            self.0.push(Line {
                name: name.to_owned(),
                unit,
                ..Line::default()
            });
            self.0.len() - 1
        });
        let line = &mut self.0[index];
        line.sizes.push(size);
        line.costs.push(cost);
        line
    }

    pub(super) fn markdown(mut self) -> String {
        // The plugin's commands, which are written as code, come first.
        self.0.sort_by_key(|line| !line.name.starts_with('`'));
        let head = "| interface | input | CPU s | peak MiB | peer | CPU s | peak MiB | CPU ratio |\n\
                    |---|---|--:|--:|---|--:|--:|--:|\n";
        head.to_owned() + &self.0.iter().map(Line::markdown).collect::<String>()
    }
}

impl Line {
    /// Adds the cost of kubectl with these arguments.
    pub(super) fn add_peer(&mut self, arguments: &str, cost: Cost) {
        self.peer = format!("`kubectl {}`", arguments.split(' ').next().unwrap_or_default());
        self.peer_costs.push(cost);
    }

    fn markdown(&self) -> String {
        let cpu = |costs: &[Cost]| pair(costs.iter().map(|it| format!("{:.2}", it.cpu_seconds)));
        let memory = |costs: &[Cost]| pair(costs.iter().map(|it| format!("{:.0}", it.peak_mebibytes)));
        let ratios = self.costs.iter().zip(&self.peer_costs);
        let cells = [
            self.name.clone(),
            format!("{} {}", pair(self.sizes.iter().map(u32::to_string)), self.unit),
            cpu(&self.costs),
            memory(&self.costs),
            self.peer.clone(),
            cpu(&self.peer_costs),
            memory(&self.peer_costs),
            pair(ratios.map(|(own, peer)| format!("{:.2}", own.cpu_seconds / peer.cpu_seconds))),
        ];
        format!("| {} |\n", cells.join(" | "))
    }
}

fn pair(figures: impl Iterator<Item = String>) -> String {
    figures.collect::<Vec<_>>().join(" / ")
}
